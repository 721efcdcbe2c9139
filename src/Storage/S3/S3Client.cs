using System.Net.Sockets;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// AWSSDK's client, set up by the profile. It never tries again by itself: a conditional put whose first reply was lost would find its own
/// object and report a conflict, and a request that nobody counted would still be on the bill. The callers of IObjectStore retry.
/// </summary>
internal static class S3Client
{
    /// <summary>The client, and what must be disposed with it.</summary>
    public static (AmazonS3Client Client, IDisposable Sockets) Create(S3Options options, AWSCredentials credentials, TimeProvider time)
    {
        var config = Configure(options);
        HttpMessageHandler handler = new SocketsHttpHandler
        {
            MaxConnectionsPerServer = options.ConnectionsMax, ConnectTimeout = options.ConnectTimeout, AllowAutoRedirect = false,
            ConnectCallback = ConnectAsync,
        };
        if (options.Profile.SignsForGoogle)
        {
            handler = new GoogleSigningHandler(options.Credentials!, options.EffectiveRegion, time, handler);
        }

        var sockets = new OneHttpClient(new S3ReplyFilter(handler));
        config.HttpClientFactory = sockets;
        return (new AmazonS3Client(credentials, config), sockets);
    }

    public static AWSCredentials CredentialsOf(S3Options options) => options.Credentials switch
    {
        null => new AmbientCredentials(options.Name),
        { SessionToken: { } token } keys => new SessionAWSCredentials(keys.AccessKeyId, keys.SecretKey, token),
        var keys => new BasicAWSCredentials(keys.AccessKeyId, keys.SecretKey),
    };

    internal static AmazonS3Config Configure(S3Options options)
    {
        var config = new AmazonS3Config
        {
            ForcePathStyle = options.EffectivePathStyle,
            MaxErrorRetry = 0,
            MaxStaleConnectionRetries = 0,
            ThrottleRetries = false,
            RequestChecksumCalculation = options.Profile.StoresChecksums
                ? RequestChecksumCalculation.WHEN_SUPPORTED
                : RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = options.Profile.StoresChecksums
                ? ResponseChecksumValidation.WHEN_SUPPORTED
                : ResponseChecksumValidation.WHEN_REQUIRED,
            DisableLogging = true,
            IgnoreConfiguredEndpointUrls = true,
        };
        if (options.EffectiveEndpoint is { } endpoint)
        {
            config.ServiceURL = endpoint.GetLeftPart(UriPartial.Authority);
            config.AuthenticationRegion = options.EffectiveRegion.Length > 0 ? options.EffectiveRegion : "us-east-1";
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(options.EffectiveRegion);
        }

        return config;
    }

    /// <summary>Limits the unsent bytes in the kernel. Its buffer would otherwise hide the progress of megabytes on a slow link.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ct)
    {
        const int LinuxOption = 25, MacOption = 0x201, UnsentBytesMax = 256 << 10; // TCP_NOTSENT_LOWAT
        var socket = await PeerDialer.Default.ConnectAsync(context.DnsEndPoint, ct);
        try
        {
            if (OperatingSystem.IsLinux() || OperatingSystem.IsMacOS())
            {
                socket.SetRawSocketOption(
                    (int)ProtocolType.Tcp, OperatingSystem.IsLinux() ? LinuxOption : MacOption, BitConverter.GetBytes(UnsentBytesMax));
            }
        }
        catch (SocketException)
        {
            // Some sandboxes lack the option. Progress is then seen later.
        }

        return new NetworkStream(socket, ownsSocket: true);
    }
}
