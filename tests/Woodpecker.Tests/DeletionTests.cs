using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>Processes that delete one log at once, and one that sleeps until the name is another log's: nothing of that one goes.</summary>
public sealed class DeletionTests
{
    private static readonly CancellationToken Never = CancellationToken.None;
    private readonly DeafMetaStore _meta = new(new MemoryMetaStore(TimeProvider.System));
    private readonly SimulatedDisk _disk = new(TimeProvider.System, 1);
    private readonly MemoryObjectStore _objects = new();

    [Theory, InlineData(false), InlineData(true)]
    public async Task Stalled_log_deletion_does_not_touch_the_next_log_of_that_name(bool isBucket)
    {
        ILogWriter? next = null;
        var quick = Start(isBucket, "quick");
        var slow = Start(isBucket, "slow", async () =>
        {
            await quick.CreateAsync(TestLog.Name, Never); // finishes what the slow one has begun
            next = await quick.OpenWriterAsync(TestLog.Name, new Term(1), Never);
            await TestLog.AppendAsync(next, 10);
        });
        await quick.CreateAsync(TestLog.Name, Never);
        await TestLog.AppendAsync(await quick.OpenWriterAsync(TestLog.Name, new Term(9), Never), 0);
        await slow.DeleteAsync(TestLog.Name, Never);
        Assert.NotNull(next);
        await TestLog.AppendAsync(next, 11);
        Assert.Equal([10, 11], await TestLog.ReadAsync(Start(isBucket, "reader"), LogPosition.Beginning, next.Confirmed));

        // Its fence is there too.
        var newest = await slow.OpenWriterAsync(TestLog.Name, new Term(2), Never);
        var late = await next.EnqueueAsync(TestLog.Entry(12), Never);
        Assert.Equal(ErrorKind.Fenced, (await Assert.ThrowsAsync<MiniMilvusException>(() => late.Durable)).Kind);
        await TestLog.AppendAsync(newest, 13);
        Assert.Equal([10, 11, 13], await TestLog.ReadAsync(slow, LogPosition.Beginning, newest.Confirmed));
    }

    [Fact]
    public async Task Segment_numbers_of_deleted_logs_are_not_reused()
    {
        var log = Start(isBucket: false, "one");
        Assert.Equal(new LogPosition(0, 0), await FirstAsync("a"));
        await log.DeleteAsync("a", Never);
        Assert.Equal(new LogPosition(1, 0), await FirstAsync("a"));
        Assert.Equal(new LogPosition(1, 0), await FirstAsync("b"));
        await log.OpenWriterAsync("b", new Term(2), Never);
        await log.DeleteAsync("b", Never);
        await log.CreateAsync("c", Never);
        await log.DeleteAsync("c", Never);
        Assert.Equal(new LogPosition(3, 0), await FirstAsync("c"));

        async Task<LogPosition> FirstAsync(string name)
        {
            await log.CreateAsync(name, Never);
            return (await log.OpenWriterAsync(name, new Term(1), Never)).Confirmed;
        }
    }

    /// <param name="isBucket">Else a folder.</param>
    /// <param name="writer">The process.</param>
    /// <param name="afterList">What happens once, when it has listed what it is about to delete.</param>
    private WoodpeckerEngine Start(bool isBucket, string writer, Func<Task>? afterList = null)
    {
        var listed = new Once(afterList);
        return isBucket
            ? new ObjectWoodpecker(
                new SlowObjects(_objects, listed), _meta, TestLog.Small, TimeProvider.System, NoStations.Instance, writer)
            : new LocalWoodpecker(
                new SlowDisk(_disk.Mount(), listed), _meta, TestLog.Small, TimeProvider.System, NoStations.Instance, writer);
    }

    private sealed class Once(Func<Task>? step)
    {
        private Func<Task>? _step = step;

        public Task RunAsync() => Interlocked.Exchange(ref _step, null)?.Invoke() ?? Task.CompletedTask;
    }

    private sealed class SlowDisk(IDisk disk, Once listed) : PassingDisk(disk)
    {
        public override async ValueTask<IReadOnlyList<string>> ListFilesAsync(string folder, CancellationToken ct)
        {
            var files = await base.ListFilesAsync(folder, ct);
            await listed.RunAsync();
            return files;
        }
    }

    private sealed class SlowObjects(IObjectStore inner, Once listed) : IObjectStore
    {
        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
            inner.PutAsync(key, content, condition, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => inner.HeadAsync(key, ct);

        // The worst order: it hears of the next log's objects too.
        public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken ct)
        {
            await listed.RunAsync();
            await foreach (var info in inner.ListAsync(prefix, ct))
            {
                yield return info;
            }
        }

        public ValueTask DeleteAsync(string key, CancellationToken ct) => inner.DeleteAsync(key, ct);
    }
}
