using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions.Reading;
using Op = MiniMilvus.Contracts.Subscriptions.Event.Types.Op;
using Source = MiniMilvus.Contracts.Subscriptions.Event.Types.Source;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <summary>
/// Produces the events of one subscriber: the snapshot, if any, and then commits, catalog changes and watermarks in timestamp order (C1).
/// The token is updated before each event and is the only state that a resumed stream needs (C2).
/// </summary>
/// <param name="openMerge">Not called for an export, which delivers no commits.</param>
internal sealed class ChangeStream(
    ResumeToken start, Func<LogMerge> openMerge, CatalogChanges changes, LogHistory history, RowScanner scanner, RacingDeletes deletes,
    ExportSelection? export, EventBatcher output, CallMemory memory)
{
    private readonly RowEvents _rows = new(export);
    private ResumeToken _token = start;

    private CollectionRecord Collection => changes.Collection;

    /// <summary>Returns when the collection has been dropped, or after the snapshot of an export.</summary>
    /// <param name="startsNow">Whether to announce the starting point with a watermark.</param>
    public async Task RunAsync(bool startsNow, CancellationToken ct)
    {
        await using var merge = export is null ? openMerge() : null;
        if (_token.IsInSnapshot)
        {
            await SendSnapshotAsync(ct);
        }

        if (_token.IsInSnapshot || startsNow)
        {
            _token = _token with { IsInSnapshot = false, ScanPartition = default, ScanKey = null };
            await SendAsync(new Event { Op = Op.Watermark }, _token.Tick, ct);
        }

        if (merge is null)
        {
            return;
        }

        while (true)
        {
            var changed = merge.Changed;
            var state = merge.Peek();
            if (merge.TakeWatermark(state, _token.Tick))
            {
                await SendCatalogChangesAsync(state with { Next = null }, ct);
                MoveTo(state.Complete);
                await SendAsync(new Event { Op = Op.Watermark }, state.Complete, ct);
            }

            if (state.Next is not { } commit)
            {
                await output.FlushAsync(ct);
                await changed.WaitAsync(ct);
                continue;
            }

            await SendCatalogChangesAsync(state, ct);
            if (!await SendCommitAsync(commit, ct))
            {
                return;
            }

            merge.Take();
            memory.ReleaseMessages();
        }
    }

    private async ValueTask SendSnapshotAsync(CancellationToken ct)
    {
        var at = _token.Tick;
        await changes.SettleAsync(ct);
        if (_token.FieldCount == 0)
        {
            await SendFirstSchemaAsync(at, ct);
        }

        foreach (var (id, name) in changes.PartitionsAt(at).FindAll(p => p.Id.Value >= _token.ScanPartition.Value))
        {
            if (ScanFrom(id) && name != CollectionRecord.DefaultPartition)
            {
                await SendAsync(new Event { Op = Op.CreatePartition, Partition = name }, at, ct);
            }

            await SendScanAsync(scanner.WithParts(id, at), Source.Snapshot, name, at, ct);
        }
    }

    private async ValueTask SendCatalogChangesAsync(MergeState state, CancellationToken ct)
    {
        await changes.PrepareAsync(state, ct);
        _token = _token with { Positions = state.Positions };
        ForgetSettledImports();
        while (changes.Next(_token, state.Next?.Tick ?? state.Complete) is { } change)
        {
            // The catalog can show a drop after the stream has passed its timestamp, though never after the drop's log messages.
            var at = Timestamp.Later(change.At, _token.Tick.Plus(1));
            MoveTo(new Timestamp(at.Value - 1));
            if (change.Import is { } import)
            {
                await SendImportAsync(import, at, ct);
                memory.ReleaseMessages();
                _token = _token with { CatalogTick = change.At, ScanPartition = default, ScanKey = null, RowsDone = 0 };
                ForgetSettledImports();
            }
            else
            {
                var op = change.Op ?? throw ResumeToken.CannotContinue(
                    $"the time to live was extended at timestamp {change.At.Value}, which can make expired rows visible again");
                _token = _token with { CatalogTick = change.At };
                await SendAsync(new Event { Op = op, Partition = change.Partition }, at, ct);
            }
        }
    }

    private void ForgetSettledImports() =>
        _token = _token with { Imports = _token.Imports.RemoveAll(pending => changes.FindPending(pending.Part, _token) is null) };

    private PendingImport? FindStart(KnownImport import) => _token.Imports.FirstOrDefault(pending => import.Parts.Contains(pending.Part));

    private async ValueTask SendImportAsync(KnownImport import, Timestamp at, CancellationToken ct)
    {
        if (FindStart(import) is not { } pending)
        {
            return; // It has no rows.
        }

        var (parts, isScanning) = (import.Parts.ToHashSet(), _token.ScanPartition != default);
        if (!isScanning
            && await history.FindRowsAsync(pending.Positions, default, _token.Tick, (part, _) => parts.Contains(part), ct) is { } rows)
        {
            await SendHistoryAsync(rows, 0, Source.Import, at, ct);
            return;
        }

        // An import can be larger than the retained log. The scan reads just below its timestamp, which is rejected once compaction has
        // merged the parts into their partition (S12).
        if ((!isScanning && _token.RowsDone > 0) || TimeToLive.ExpiredAt(Collection, at) > import.RequestedAt)
        {
            throw ResumeToken.TooOld("the log no longer has the rows of an import");
        }

        ScanFrom(import.Parts[0]);
        await SendScanAsync(import.Parts, Source.Import, import.Partition, at, ct);
    }

    /// <returns>False if the commit dropped the collection.</returns>
    private async ValueTask<bool> SendCommitAsync(Commit commit, CancellationToken ct)
    {
        var (at, upsert) = (commit.Tick, RowEvents.FindUpsert(commit));
        MoveTo(new Timestamp(at.Value - 1));
        for (var i = Math.Max(0, _token.MessagesDone - Math.Sign(_token.RowsDone)); i < commit.Messages.Count; i++)
        {
            _token = _token with { MessagesDone = i + 1 };
            switch (commit.Messages[i].Body)
            {
                case InsertBody { Partition.IsPart: true } insert
                    when changes.FindPending(insert.Partition, _token) is { } import && FindStart(import) is null:
                    _token = _token with { Imports = _token.Imports.Add(new(insert.Partition, _token.Positions)) };
                    break;
                case InsertBody { Partition.IsPart: false } insert when changes.NameAt(insert.Partition, at) is { } partition:
                    var header = new Event { Op = upsert is null ? Op.Insert : Op.Upsert, Partition = partition };
                    await SendMessageAsync(header, insert.Rows, at, ct);
                    break;
                case DeleteBody { IsImplied: false } delete when upsert is null || i < upsert:
                    await SendDeleteAsync(delete, at, ct);
                    break;
                case SchemaChangeBody change when change.Schema.Fields.Length > _token.FieldCount: // Every shard repeats it.
                    await SendSchemaAsync(change.Schema, at, ct);
                    break;
                case DropPartitionBody drop:
                    changes.RequireDropKnown(drop.Partition);
                    break;
                case DropCollectionBody:
                    await SendAsync(new Event { Op = Op.Drop }, at, ct);
                    return false;
                case TimeTickBody:
                    throw ResumeToken.TooOld($"log entry {commit.Start} was lost and has been replaced by a repair");
            }

            _token = _token with { RowsDone = 0 };
        }

        if (commit.Messages.Any(message => message.Body is InsertBody))
        {
            _token = _token.WithInsert(at, deletes.Window);
            deletes.RememberInsert(at, _token.Positions);
        }

        MoveTo(at);
        return true;
    }

    private async ValueTask SendDeleteAsync(DeleteBody delete, Timestamp at, CancellationToken ct)
    {
        if ((delete.Partition == PartitionId.All ? "" : changes.NameAt(delete.Partition, at)) is not { } partition)
        {
            return;
        }

        var header = new Event { Op = Op.Delete, Partition = partition };
        if (delete.MatchedAt == Timestamp.Zero || _token.LastInsert <= delete.MatchedAt)
        {
            await SendMessageAsync(header, new RowBatch(delete.Keys.Field, [delete.Keys]), at, ct);
            return;
        }

        var (keys, spared) = await deletes.ResolveAsync(delete, at, _token.Marks, ct);
        await SendRowsAsync(header, new RowBatch(keys.Field, [keys]), _token.RowsDone, end => _token with { RowsDone = end }, at, ct);
        await SendHistoryAsync(spared, keys.Count, Source.Log, at, ct);
    }

    private ValueTask SendFirstSchemaAsync(Timestamp at, CancellationToken ct)
    {
        if (export is null)
        {
            return SendSchemaAsync(Collection.NextSchema ?? Collection.Schema, at, ct);
        }

        _token = _token with { FieldCount = export.Schema.Fields.Length };
        var first = new Event { Op = Op.Schema, Schema = export.OutputSchema().ToWire(Collection.Name) };
        first.Partitions.AddRange(changes.PartitionsAt(at).Select(partition => partition.Name));
        return SendAsync(first, at, ct);
    }

    private ValueTask SendSchemaAsync(CollectionSchema schema, Timestamp at, CancellationToken ct)
    {
        _token = _token with { FieldCount = schema.Fields.Length };
        return SendAsync(new Event { Op = Op.Schema, Schema = schema.ToWire(Collection.Name) }, at, ct);
    }

    private ValueTask SendMessageAsync(Event header, RowBatch rows, Timestamp at, CancellationToken ct) =>
        SendRowsAsync(header, rows, _token.RowsDone, end => _token with { RowsDone = end < rows.Count ? end : 0 }, at, ct);

    /// <param name="before">The number of rows of the same change that precede these.</param>
    private async ValueTask SendHistoryAsync(
        IAsyncEnumerable<WrittenRows> written, long before, Source source, Timestamp at, CancellationToken ct)
    {
        await foreach (var (_, partition, rows) in written)
        {
            var header = new Event { Op = Op.Insert, Source = source, Partition = changes.NameAt(partition.Whole, at) };
            await SendRowsAsync(header, rows, _token.RowsDone - before, end => _token with { RowsDone = before + end }, at, ct);
            before += rows.Count;
        }
    }

    private async ValueTask SendScanAsync(ImmutableArray<PartitionId> parts, Source source, string name, Timestamp at, CancellationToken ct)
    {
        while (await scanner.NextPageAsync(parts, _token, ct) is { } page)
        {
            var skipped = Enumerable.Range(0, page.Count).TakeWhile(i => i < _token.RowsDone && page.KeyAt(i) == page.KeyAt(0)).Count();
            await SendRowsAsync(new Event { Op = Op.Insert, Source = source, Partition = name }, page, skipped, After, at, ct);
            await output.FlushAsync(ct);
            _token = After(page.Count);

            // An event can end among the rows of one key.
            ResumeToken After(int end)
            {
                var whole = end;
                while (whole > 0 && end < page.Count && page.KeyAt(whole - 1) == page.KeyAt(end))
                {
                    whole--;
                }

                return _token with { ScanKey = whole > 0 ? page.KeyAt(whole - 1) : _token.ScanKey, RowsDone = end - whole };
            }
        }

        memory.ReleaseMessages();
        _token = _token with { RowsDone = 0 };
    }

    /// <summary>Sends rows or deleted keys, in as many events as the size limit requires.</summary>
    /// <param name="skipped">The number of rows that were sent before the stream was resumed.</param>
    /// <param name="tokenAfter">The token after a number of the rows.</param>
    private async ValueTask SendRowsAsync(
        Event header, RowBatch rows, long skipped, Func<int, ResumeToken> tokenAfter, Timestamp at, CancellationToken ct)
    {
        for (int first = (int)Math.Min(skipped, rows.Count), count = rows.Count; first < rows.Count;)
        {
            count = RowEvents.CountDistinct(rows.PrimaryKeyColumn, first, Math.Min(count, rows.Count - first));
            var some = count == rows.Count ? rows : rows.Take([.. Enumerable.Range(first, count)]);
            var isSent = await TrySendAsync(_rows.Of(header, Collection, some.Columns), tokenAfter(first + count), at, ct);
            (first, count) = isSent ? (first + count, count + (count / 8) + 1) : (first, count / 2);
        }
    }

    private async ValueTask SendAsync(Event change, Timestamp at, CancellationToken ct) => await TrySendAsync(change, _token, at, ct);

    private async ValueTask<bool> TrySendAsync(Event change, ResumeToken token, Timestamp at, CancellationToken ct)
    {
        token = changes.Stamp(token);
        (change.Timestamp, change.Source) = (at.Value, token.IsInSnapshot ? Source.Snapshot : change.Source);
        var isSent = await output.TryAddAsync(change, token, ct);
        _token = isSent ? token : _token;
        return isSent;
    }

    /// <returns>False if a resumed stream has already begun this partition.</returns>
    private bool ScanFrom(PartitionId partition)
    {
        var isNew = _token.ScanPartition != partition;
        _token = isNew ? _token with { ScanPartition = partition, ScanKey = null } : _token;
        return isNew;
    }

    private void MoveTo(Timestamp tick) => _token = tick > _token.Tick ? _token.MovedTo(tick, deletes.Window) : _token;
}
