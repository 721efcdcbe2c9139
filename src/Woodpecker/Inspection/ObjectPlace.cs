using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
using BlockObjects = MiniMilvus.Woodpecker.Objects.BlockObjects;
using LogObjectKeys = MiniMilvus.Woodpecker.Objects.LogObjectKeys;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Logs in an object store: one object per block, or a sealed copy. There is no epoch file, because fencing uses block numbers or a
/// metadata lock.
/// </summary>
internal sealed class ObjectPlace(IObjectStore store, WoodpeckerOptions options, TimeProvider time) : ILogPlace
{
    private readonly ReadOnlyObjectStore _store = new(store);
    private readonly BlockObjects _objects = new(new ReadOnlyObjectStore(store), options, time);

    public string Kept => "objects";

    public async ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        await foreach (var info in _store.ListAsync(LogObjectKeys.Root, ct))
        {
            if (LogObjectKeys.ParseBlock(info.Key)?.Log is { } log || (log = LogObjectKeys.ParseSealed(info.Key)?.Log) is not null)
            {
                names.Add(log);
            }
        }

        return names;
    }

    public async ValueTask<SortedDictionary<long, long>?> SegmentsAsync(string log, CancellationToken ct)
    {
        var segments = new SortedDictionary<long, long>();
        await foreach (var info in _store.ListAsync(LogObjectKeys.Log(log), ct))
        {
            if ((LogObjectKeys.ParseBlock(info.Key)?.Segment ?? LogObjectKeys.ParseSealed(info.Key)?.Segment) is { } segment)
            {
                segments[segment] = segments.GetValueOrDefault(segment) + info.Bytes;
            }
        }

        return segments.Count > 0 ? segments : null;
    }

    /// <summary>
    /// Opens the copy that the metadata names. Without metadata, prefers a complete sealed copy, because the original blocks may have been
    /// swept.
    /// </summary>
    public async ValueTask<ISegmentScan?> OpenAsync(string log, long segment, ScanRequest request, CancellationToken ct)
    {
        var forms = await FormsAsync(log, segment, ct);
        if (request.SealedAs is { } name)
        {
            var key = LogObjectKeys.SealedIndex(log, segment, name);
            return await TryGetAsync(key, ct) is not { } bytes
                ? new LostIndexScan(log, segment, key, "expected an index, found no object", default)
                : TryDecode(bytes, log, segment, key, out var problem) is { } index
                    ? new SealedSegmentScan(this, log, index, name, bytes, request, forms.PartsOf(name))
                : new LostIndexScan(log, segment, key, problem!, bytes);
        }

        if (!request.IsKnown && await forms.FindWholeAsync(this, ct) is { } whole)
        {
            return new SealedSegmentScan(this, log, whole.Index, whole.Name, whole.Bytes, request, forms.PartsOf(whole.Name));
        }

        return forms.Blocks.Count > 0 ? new ObjectSegmentScan(this, log, segment, request, forms.Blocks) : null;
    }

    public async ValueTask<LogPosition> ClaimAsync(string log, long segment, CancellationToken ct)
    {
        var forms = await FormsAsync(log, segment, ct);
        if (await forms.FindWholeAsync(this, ct) is { } whole)
        {
            return new LogPosition(segment, whole.Index.Entries);
        }

        foreach (var number in forms.Blocks.NumbersThatSayMost)
        {
            if (await GetAsync(forms.Blocks.KeyOf(number), payload: false, ct) is { } bytes
                && BlockHeader.TryRead(bytes.Span, log, number, out var header) && header.Segment == segment)
            {
                return header.Type == BlockType.Footer ? header.First : header.Confirmed;
            }
        }

        return LogPosition.Beginning;
    }

    public ValueTask<string?> FindFenceProblemAsync(string log, CancellationToken ct) => default;

    /// <summary>Gets a block or only its header; null if it is absent. A store failure is never reported as absence (W11).</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(string key, bool payload, CancellationToken ct) =>
        payload ? TryGetAsync(key, ct) : GetRangeAsync(key, 0, BlockHeader.Bytes, ct);

    /// <summary>Null when absent.</summary>
    public ValueTask<ReadOnlyMemory<byte>?> TryGetAsync(string key, CancellationToken ct) => _objects.GetAsync(key, ct);

    /// <summary>Null when absent.</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetRangeAsync(string key, long offset, int bytes, CancellationToken ct) =>
        _objects.GetRangeAsync(key, offset, bytes, ct);

    private async ValueTask<SealedForms> FormsAsync(string log, long segment, CancellationToken ct)
    {
        var forms = new SealedForms(log, segment);
        await foreach (var info in _store.ListAsync(LogObjectKeys.Segment(log, segment), ct))
        {
            forms.Add(info.Key, info.Bytes);
        }

        return forms;
    }

    private static SealedIndex? TryDecode(ReadOnlyMemory<byte> bytes, string log, long segment, string key, out string? problem)
    {
        try
        {
            problem = null;
            return SealedIndex.Decode(bytes.Span, log, segment, key);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            problem = e.Message;
            return null;
        }
    }
}
