using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>A takeover on an object store finds the end from one listing, and fetches each block once.</summary>
public sealed class ObjectRecoveryTests
{
    private const int Blocks = 100;
    private readonly MemoryObjectStore _bucket = new();
    private readonly DeafMetaStore _meta = new(new MemoryMetaStore(TimeProvider.System));

    [Fact]
    public async Task Recovery_compaction_and_readers_share_one_request_per_block()
    {
        await using var old = Start(_bucket, "old", TestLog.Small);
        await FillAsync(old);
        var (requests, resumed) = (new ConcurrentBag<(string Verb, string Key)>(), new TaskCompletionSource());
        var sealing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var link = new InterceptedObjects(_bucket)
        {
            Intercept = async request =>
            {
                requests.Add((request.Verb, request.Key));
                await (LogObjectKeys.ParseSealed(request.Key) is not null && sealing.TrySetResult() ? resumed.Task : Task.CompletedTask);
                await request.ApplyAsync();
            },
        };
        await using var log = Start(link, "next", TestLog.Small with { CompactsSegments = true });
        var writer = await log.OpenWriterAsync(TestLog.Name, new Term(2), default);
        await sealing.Task.WaitAsync(TimeSpan.FromMinutes(1));
        var (all, half) = (await ReadAsync(log, from: 0, writer), await ReadAsync(log, from: Blocks / 2, writer));
        var seen = requests.ToList();
        resumed.SetResult();

        Assert.Equal(Enumerable.Range(0, Blocks), all);
        Assert.Equal(all.Skip(Blocks / 2), half);
        Assert.Single(seen, r => r == ("list", LogObjectKeys.Segment(TestLog.Name, 0)));
        Assert.All(Enumerable.Range(0, Blocks), n => Assert.Single(seen, r => r == ("get", LogObjectKeys.Block(TestLog.Name, 0, n))));
    }

    [Fact]
    public async Task Block_that_arrives_after_the_listing_is_kept_and_fenced()
    {
        var (slow, link) = (new InterceptedObjects(_bucket), new InterceptedObjects(_bucket));
        await using var old = Start(slow, "old", TestLog.Small);
        var first = await FillAsync(old);
        var (sent, arrive) = slow.Hold("put");
        var late = await first.EnqueueAsync(TestLog.Entry(Blocks), default);
        await sent;
        var (listed, putFooter) = link.Hold("put");
        await using var log = Start(link, "next", TestLog.Small);
        var opening = log.OpenWriterAsync(TestLog.Name, new Term(2), default).AsTask();
        await listed;
        arrive();
        await Task.WhenAny(late.Durable);
        putFooter();

        Assert.Equal(Enumerable.Range(0, Blocks + 1), await ReadAsync(log, from: 0, await opening));
        Assert.NotNull(await _bucket.HeadAsync(LogObjectKeys.Block(TestLog.Name, 0, Blocks + 1), default));
    }

    private static Task<List<int>> ReadAsync(IWoodpecker log, int from, ILogWriter writer) =>
        TestLog.ReadAsync(log, new LogPosition(0, from), writer.Confirmed);

    private static async Task<ILogWriter> FillAsync(ObjectWoodpecker log)
    {
        await log.CreateAsync(TestLog.Name, default);
        var writer = await log.OpenWriterAsync(TestLog.Name, new Term(1), default);
        for (var i = 0; i < Blocks; i++)
        {
            await TestLog.AppendAsync(writer, i);
        }

        return writer;
    }

    private ObjectWoodpecker Start(IObjectStore store, string writer, WoodpeckerOptions options) =>
        new(store, _meta, options, TimeProvider.System, NoStations.Instance, writer);
}
