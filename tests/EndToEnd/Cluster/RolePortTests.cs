using System.Text.RegularExpressions;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Client;
using MiniMilvus.Contracts.Internal.Meta;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// The services between roles have a port of their own, and a secret, as soon as the API's port is more than this machine's own plain one.
/// </summary>
public sealed partial class RolePortTests
{
    private const string Secret = "the secret of this deployment";

    [Fact]
    public async Task Roles_find_each_other_at_ports_of_their_own_and_clients_do_not_reach_the_metadata()
    {
        using var files = new CertificateFolder();
        using var folder = new DataFolder();
        string[] settings = ["--common.security.tlsMode", "1", "--tls.serverPemPath", files.Server, "--tls.serverKeyPath", files.ServerKey,
            "--roleSecret", Secret];
        await using var coordinator = await ServerProcess.HostAsync(folder.Data, ["--roles", "coordinator", .. settings]);
        var address = coordinator.LogLines.Select(l => RoleLine().Match(l)).Single(m => m.Success).Groups[1].Value;
        string[] others = ["--coordinator", address, .. settings];
        await using var workers = await ServerProcess.HostAsync(folder.Data, ["--roles", "streamingnode,querynode,datanode", .. others]);
        await using var proxy = await ServerProcess.HostAsync(folder.Data, ["--roles", "proxy", .. others]);

        using (var channel = TlsChannel.Open(proxy.GrpcAddress, files.Authority))
        using (var client = new MilvusClient(channel))
        {
            var created = await client.CreateCollectionAsync(
                "rows", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
            await created.InsertAsync(
                [FieldData.Create("id", new long[] { 1, 2 }), FieldData.CreateFloatVector("vector", new float[4], 2)]);
            await created.CreateIndexAsync("vector", IndexType.Flat, SimilarityMetricType.L2);
            await created.LoadAsync();
            await created.WaitForCollectionLoadAsync();
            Assert.Equal(2, await created.CountAsync(consistencyLevel: MiniMilvus.Client.ConsistencyLevel.Strong));
        }

        using (var channel = TlsChannel.Open(coordinator.GrpcAddress, files.Authority))
        {
            await RefusedAsync(StatusCode.PermissionDenied, "this port is for clients", () => RangeAsync(channel, Secret));
        }

        using (var channel = GrpcChannel.ForAddress($"http://{address}"))
        {
            Assert.NotEmpty((await RangeAsync(channel, Secret)).Entries);
            await RefusedAsync(StatusCode.Unauthenticated, "found none", () => RangeAsync(channel, null));
            await RefusedAsync(StatusCode.Unauthenticated, "found another", () => RangeAsync(channel, "a guess"));
            await RefusedAsync(StatusCode.Unimplemented, "for internal services",
                async () => await new MilvusService.MilvusServiceClient(channel).GetVersionAsync(new GetVersionRequest()));
        }

        var command = ServerProcess.Command(folder.Data, ["--roles", "proxy", "--coordinator", address, "--roleSecret", "a guess"]);
        var (code, output) = await Tools.RunAsync(TimeSpan.FromSeconds(30), command[0], command[1..]);
        Assert.NotEqual(0, code);
        Assert.Contains("expected the RoleSecret of this deployment, found another", output, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, coordinator.Log() + workers.Log() + proxy.Log() + output, StringComparison.Ordinal);
    }

    private static async Task<RangeResponse> RangeAsync(GrpcChannel channel, string? secret)
    {
        var headers = new Metadata { { "minimilvus-protocol", $"{Core.Catalog.ProtocolVersion.Current}" } };
        if (secret is not null)
        {
            headers.Add("minimilvus-role-secret", secret);
        }

        return await new MetaService.MetaServiceClient(channel).RangeAsync(new RangeRequest { Key = "", IsPrefix = true }, headers);
    }

    private static async Task RefusedAsync(StatusCode status, string reason, Func<Task> call)
    {
        var refused = await Assert.ThrowsAsync<RpcException>(call);
        Assert.Equal(status, refused.StatusCode);
        Assert.Contains(reason, refused.Status.Detail, StringComparison.Ordinal);
    }

    [GeneratedRegex(@"other roles reach this process at (\S+)$")]
    private static partial Regex RoleLine();
}
