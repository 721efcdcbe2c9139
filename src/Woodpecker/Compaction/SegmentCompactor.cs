using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;
using LogObjectKeys = MiniMilvus.Woodpecker.Objects.LogObjectKeys;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>
/// Rewrites a segment's small blocks as large parts and an index. A missing or corrupt block aborts the compaction with an error. Memory
/// use is limited to the parts being uploaded, the part being filled and a few blocks.
/// </summary>
internal sealed class SegmentCompactor(IObjectStore store, WoodpeckerOptions options, TimeProvider time,
    Func<BlockObjects, string, LogSegmentRecord, ISegmentReader> openBlocks) : ISegmentSealer
{
    /// <summary>The target size of a merged block. To read one entry, a reader must fetch and verify its whole block.</summary>
    private const int BlockBytes = 1024 * 1024;
    private readonly BlockObjects _objects = new(store, options, time);

    /// <summary>Called with the log and the segment whose small blocks are about to be deleted.</summary>
    public Action<string, long>? Sweeping { get; init; }

    public async ValueTask WriteAsync(
        string log, LogSegmentRecord completed, Term epoch, string name, bool isPaced, CancellationToken ct)
    {
        var parts = new SealedParts(
            log, completed.End, Math.Min(BlockBytes, options.CompactionPartBytesMax), options.CompactionPartBytesMax);
        var puts = new Queue<Task>();
        try
        {
            await using (var reader = openBlocks(_objects, log, completed))
            {
                for (var next = 0L; next <= completed.LastEntry;)
                {
                    var read = await reader.NextAsync(next, ct);
                    if (read.Kind != BlockReadKind.Block || read.Header.FirstEntry != next || read.Header.EndEntry > completed.End.Entry)
                    {
                        throw MiniMilvusException.Corrupted($"{read.Where}: expected entry {next} of {completed.End.Entry} in a valid "
                            + $"block, found {Describe(read)}; the segment is not sealed");
                    }

                    next = read.Header.EndEntry;
                    if (parts.Add(read.Block!) is { } full)
                    {
                        await PutAsync(full);
                    }
                }
            }

            if (parts.Finish() is { } last)
            {
                await PutAsync(last);
            }

            while (puts.TryPeek(out var put))
            {
                await put;
                _ = puts.Dequeue();
            }
        }
        finally
        {
            foreach (var put in puts)
            {
                await Task.WhenAny(put);
                _ = put.Exception; // Only the first failure is reported.
            }
        }

        // Write the index last, so that its presence implies that all parts exist (W7).
        var index = new SealedIndex(completed.Number, epoch.Value, parts.Blocks);
        await _objects.PutAsync(LogObjectKeys.SealedIndex(log, completed.Number, name), new ReadOnlySequence<byte>(index.Encode(log)), ct);

        async ValueTask PutAsync(SealedPart part)
        {
            while (puts.Count >= options.CompactionUploadsMax)
            {
                await puts.Peek();
                _ = puts.Dequeue();
            }

            puts.Enqueue(_objects.PutAsync(
                LogObjectKeys.SealedPart(log, completed.Number, name, part.Number), new ReadOnlySequence<byte>(part.Bytes), ct).AsTask());

            // Each byte counts twice toward the rate limit: it is downloaded and then uploaded.
            await (isPaced ? ThrottleAsync(2L * part.Bytes.Length, ct) : Task.CompletedTask);
        }
    }

    public ValueTask SweepAsync(string log, long segment, string name, CancellationToken ct)
    {
        Sweeping?.Invoke(log, segment);
        return DeleteAsync(LogObjectKeys.Segment(log, segment), IsReplaced, ct);

        // This process may have been paused while a repair replaced its copy with a newer one.
        bool IsReplaced(string key) => LogObjectKeys.ParseSealed(key)?.Copy is not { } copy
            || (copy != name && SealedCopies.NumberOf(copy) <= SealedCopies.NumberOf(name));
    }

    public ValueTask DropAsync(string log, long segment, string name, CancellationToken ct) =>
        DeleteAsync(LogObjectKeys.Sealed(log, segment, name), static _ => true, ct);

    private async ValueTask DeleteAsync(string prefix, Func<string, bool> shouldDelete, CancellationToken ct)
    {
        var keys = new List<string>();
        await foreach (var info in store.ListAsync(prefix, ct))
        {
            if (shouldDelete(info.Key))
            {
                keys.Add(info.Key);
            }
        }

        foreach (var batch in keys.Chunk(options.CompactionUploadsMax))
        {
            await Task.WhenAll(batch.Select(key => store.DeleteAsync(key, ct).AsTask()));
        }
    }

    /// <summary>Sleeps to enforce the compaction rate limit.</summary>
    private Task ThrottleAsync(long bytes, CancellationToken ct) =>
        options.CompactionBytesPerSecondMax > 0
            ? Task.Delay(TimeSpan.FromSeconds((double)bytes / options.CompactionBytesPerSecondMax), time, ct)
            : Task.CompletedTask;

    private static string Describe(BlockRead read) => read.Kind switch
    {
        BlockReadKind.Block => $"entries {read.Header.FirstEntry} to {read.Header.EndEntry - 1}",
        BlockReadKind.Footer => "the footer",
        BlockReadKind.NotYet => "nothing",
        _ => "damaged bytes",
    };
}
