using MiniMilvus.Client;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Http;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// This release honors the idempotency keys and subscription tokens in the archive of an earlier one. Both expire, so the server's clock
/// continues from the moment at which that release was killed.
/// </summary>
public sealed class StoredRequestTests : IDisposable
{
    private readonly DataFolder _folder = new(isUnderTest: false);

    public void Dispose() => _folder.Dispose();

    [Theory, InlineData("69bf1e6b"), InlineData("0.9.0")]
    public async Task Repeated_writes_change_nothing_and_a_token_resumes(string release)
    {
        await ReleaseArchives.ExtractAsync(release, _folder.Path);
        var stored = StoredRequests.In(_folder.Path);
        await using var ports = new KestrelPorts(TestHost.In(_folder.Data) with { Security = new() { AuthorizationEnabled = false } });
        var platform = Platform.Real with { Time = new EarlierClock(stored.KilledAt) };
        await using var server = await Server.StartAsync(ports.Setup with { Platform = platform }, ports, default);
        var address = ports.Announce().Grpc;

        await StoredRequest.AssertSameAnswersAsync([.. stored.Writes, .. stored.Reads], address);

        using var client = new MilvusClient(new Uri($"http://{address}"));
        var changes = client.GetCollection("books").SubscribeAsync(SubscriptionStart.After(stored.Token))
            .Where(change => change.Operation != ChangeOperation.Watermark).Select(change => (change.Operation, change.RowCount));
        Assert.Equal(
            [(ChangeOperation.Insert, 20L), (ChangeOperation.Upsert, 2L), (ChangeOperation.Delete, 3L)],
            await changes.Take(3).ToListAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
    }

    private sealed class EarlierClock(DateTimeOffset start) : TimeProvider
    {
        private readonly TimeSpan _offset = start - System.GetUtcNow();

        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + _offset;
    }
}
