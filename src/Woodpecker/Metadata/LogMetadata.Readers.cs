using System.Collections.Immutable;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// Reader leases, which protect segments from garbage collection (W12). Each process writes only its own leases, so no compare-and-set is
/// needed. Each renewal changes the lease's revision, which shows other processes that the holder is alive.
/// </summary>
internal sealed partial class LogMetadata
{
    public ValueTask<bool> PutReadersAsync(IReadOnlyCollection<(string Log, long Segment)> readers, CancellationToken ct) =>
        RetryAsync("leases of readers", async _ =>
        {
            foreach (var batch in readers.Chunk(OperationsMax))
            {
                await store.TransactAsync(
                    [], [
                        .. batch.Select(
                            r => (MetaOperation)new MetaOperation.Put(
                                LogKeys.Reader(r.Log, writerId), ReaderJson.Write(new LogReaderRecord(r.Segment))))], ct);
            }

            return true;
        }, ct);

    public ValueTask<bool> RemoveReadersAsync(IReadOnlyCollection<string> logs, CancellationToken ct) =>
        RetryAsync("leases of readers", async _ =>
        {
            foreach (var batch in logs.Chunk(OperationsMax))
            {
                await store.TransactAsync(
                    [], [.. batch.Select(log => (MetaOperation)new MetaOperation.Delete(LogKeys.Reader(log, writerId)))], ct);
            }

            return true;
        }, ct);

    /// <summary>Lists the leases of other processes.</summary>
    public async ValueTask<ImmutableArray<ListedReader>> ListReadersAsync(string log, CancellationToken ct) =>
        [.. (await store.RangeAsync(LogKeys.Readers(log), ct)).Entries
            .Where(e => e.Key != LogKeys.Reader(log, writerId))
            .Select(e => new ListedReader(e.Key, ReaderJson.Read(e.Key, e.Value.Span).Segment, e.ModRevision))];

    /// <summary>Removes a lease unless it has been renewed since it was listed.</summary>
    public async ValueTask RemoveReaderAsync(ListedReader reader, CancellationToken ct) =>
        await store.TransactAsync(
            [new MetaCompare.ModRevision(reader.Key, reader.ModRevision)], [new MetaOperation.Delete(reader.Key)], ct);
}
