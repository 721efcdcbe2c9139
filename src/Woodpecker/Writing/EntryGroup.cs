using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>Entries of one segment that are flushed together and share one completion task.</summary>
internal sealed class EntryGroup
{
    private readonly TaskCompletionSource _durable = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public EntryGroup(LogPosition first, List<ReadOnlyMemory<byte>> entries)
    {
        First = first;
        Entries = entries;

        // Callers need not await the task, so observe its exception here.
        _ = _durable.Task.ContinueWith(static t => _ = t.Exception, CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    public LogPosition First { get; }

    public LogPosition End => new(First.Segment, First.Entry + Entries.Count);

    /// <summary>The entries, in log order. The list is cleared and returned to a pool once the group is acknowledged.</summary>
    public List<ReadOnlyMemory<byte>> Entries { get; }

    /// <summary>Index of the first entry of each block.</summary>
    public List<int> BlockStarts { get; } = [];

    public long Bytes { get; private set; }

    private long _lastBlockBytes;

    public Task Durable => _durable.Task;

    /// <summary>Adds an entry and returns true if it starts a new block.</summary>
    public bool Add(ReadOnlyMemory<byte> entry, long blockBytesMax)
    {
        var startsBlock = Entries.Count == 0 || _lastBlockBytes + entry.Length > blockBytesMax;
        if (startsBlock)
        {
            BlockStarts.Add(Entries.Count);
            _lastBlockBytes = 0;
        }

        Entries.Add(entry);
        _lastBlockBytes += entry.Length;
        Bytes += entry.Length;
        return startsBlock;
    }

    public void Complete() => _durable.SetResult();

    public void Fail(Exception error) => _durable.TrySetException(error);
}
