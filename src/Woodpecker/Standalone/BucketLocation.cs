using System.Buffers;
using System.Security.Cryptography;
using System.Web;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Woodpecker.Standalone;

/// <summary>A bucket that holds both the entries and the metadata, so that any machine can take the log over.</summary>
internal sealed class BucketLocation(S3Options bucket, TimeProvider time) : ILogLocation
{
    private readonly string _writerId = RandomNumberGenerator.GetHexString(16, lowercase: true);
    private S3ObjectStore? _store;

    public static S3Options Parse(string location)
    {
        if (!Uri.TryCreate(location, UriKind.Absolute, out var url)
            || url is not { Scheme: "s3", UserInfo: "", Fragment: "", IsDefaultPort: true })
        {
            throw Malformed();
        }

        var query = HttpUtility.ParseQueryString(url.Query);
        Uri? endpoint = null;
        if (query.AllKeys.Any(key => key is not ("region" or "endpoint"))
            || (query["endpoint"] is { } address && !Uri.TryCreate(address, UriKind.Absolute, out endpoint)))
        {
            throw Malformed();
        }

        return new S3Options
        {
            Profile = endpoint is null ? S3Profile.S3 : S3Profile.Generic,
            Bucket = url.Host,
            RootPath = Uri.UnescapeDataString(url.AbsolutePath).Trim('/'),
            Region = query["region"],
            Endpoint = endpoint,
        };

        // The error message omits the location, which may contain a secret.
        static MiniMilvusException Malformed() => MiniMilvusException.Invalid(
            "log location: expected a folder, s3://BUCKET/PATH?region=REGION or s3://BUCKET/PATH?endpoint=URL");
    }

    public async Task<WoodpeckerEngine> OpenAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        _store = await S3ObjectStore.OpenAsync(bucket, time, ct);
        var retrying = RetryingObjectStore.ForReaders(_store, time);
        if (await retrying.HeadAsync(DeploymentMark.ObjectKey, ct) is not null)
        {
            throw MiniMilvusException.Invalid(
                $"path '{bucket.RootPath}' in {bucket.Name} belongs to a MiniMilvus database; use another path for log '{log}'");
        }

        var probe = new ConditionalPutProbe(_store, new Random(RandomNumberGenerator.GetInt32(int.MaxValue)), time);
        if (!bucket.Profile.HasIfMatch || (await probe.RunAsync(ct)).RequireSafe().NeedsLock || !await HonorsIfMatchAsync(retrying, ct))
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"{bucket.Name} does not enforce both If-None-Match and If-Match on puts; use ObjectWoodpecker with etcd instead");
        }

        var meta = new ObjectMetaStore(_store, $"log-meta/{log}", options.ForeignPollIntervalMax, time);
        return new ObjectWoodpecker(_store, meta, options, time, NoStations.Instance, _writerId);
    }

    public ValueTask DisposeAsync()
    {
        _store?.Dispose();
        return default;
    }

    private async ValueTask<bool> HonorsIfMatchAsync(IObjectStore store, CancellationToken ct)
    {
        var (key, content) = (ConditionalPutProbe.Scratch + _writerId, new ReadOnlySequence<byte>([0]));
        await store.PutAsync(key, content, PutCondition.Always, ct);
        try
        {
            await store.PutAsync(key, content, new PutCondition.IfMatch(new string('0', 32)), ct);
            return false;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            return true;
        }
        finally
        {
            await store.DeleteAsync(key, ct);
        }
    }
}
