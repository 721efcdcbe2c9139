using System.Net;
using System.Text;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>
/// Reads the cluster view from a role port or a client port. With logins or TLS, the client port rejects the internal services, but it
/// serves the JSON of the cluster page over HTTP/2, under the access rules of that page.
/// </summary>
/// <param name="token">USER:PASSWORD, or null.</param>
internal sealed class AnyPortClient(ClusterClient roles, string? token, TimeProvider time) : IClusterPeers
{
    public Task<ProcessReport> ReportAsync(string address) => roles.ReportAsync(address);

    /// <summary>Errors: also Invalid if the server rejects the role secret or the login.</summary>
    public async Task<ClusterSnapshot> DescribeAsync(string address)
    {
        try
        {
            return await roles.DescribeAsync(address);
        }
        catch (MiniMilvusException e) when (e.GetBaseException() is RpcException { StatusCode: StatusCode.Unauthenticated })
        {
            throw MiniMilvusException.Invalid(e.Message);
        }
        catch (MiniMilvusException e) when (e.GetBaseException() is RpcException { StatusCode: StatusCode.PermissionDenied })
        {
            return await ReadPageAsync(address);
        }
    }

    private async Task<ClusterSnapshot> ReadPageAsync(string address)
    {
        var server = new Uri(address.Contains("://", StringComparison.Ordinal) ? address : $"http://{address}");
        using var http = new HttpClient(Http2Handler.Create())
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        if (token is not null)
        {
            http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(token)));
        }

        using var deadline = new CancellationTokenSource(roles.DescribeTimeout, time);
        try
        {
            using var response = await http.GetAsync(new Uri(server, "/webui/cluster.json"), deadline.Token);
            var body = await response.Content.ReadAsByteArrayAsync(deadline.Token);
            return response.IsSuccessStatusCode
                ? ClusterSnapshot.Parse(body)
                : throw ErrorOf(response.StatusCode, $"server at {address}: {Encoding.UTF8.GetString(body).Trim()}");
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            throw MiniMilvusException.Unavailable($"server at {address}: {e.Message}", e);
        }
    }

    private static MiniMilvusException ErrorOf(HttpStatusCode status, string reason) => status switch
    {
        HttpStatusCode.Unauthorized => MiniMilvusException.Invalid($"{reason}; put an administrator's USER:PASSWORD in MILVUS_TOKEN"),
        HttpStatusCode.Forbidden => MiniMilvusException.Invalid(reason),
        _ => MiniMilvusException.Unavailable(reason),
    };
}
