using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Compaction;
using LogObjectKeys = MiniMilvus.Woodpecker.Objects.LogObjectKeys;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// A listing of one segment's objects: its original blocks, and the sealed copies that compaction wrote. A sealed copy consists of numbered
/// parts and an index. A copy without an index is incomplete and is ignored.
/// </summary>
internal sealed class SegmentListing(string log, long segment)
{
    private readonly SortedDictionary<string, Dictionary<int, long>> _partSizesByCopy = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _copiesWithIndex = new(StringComparer.Ordinal);

    public SegmentObjects Blocks { get; } = new(log, segment);

    /// <summary>Returns the size of each part of the named copy, by part number.</summary>
    public IReadOnlyDictionary<int, long> PartsOf(string name) =>
        _partSizesByCopy.TryGetValue(name, out var parts) ? parts : new Dictionary<int, long>();

    public void Add(string key, long bytes)
    {
        Blocks.Add(key, bytes);
        if (LogObjectKeys.ParseSealed(key) is { Name: LogObjectKeys.IndexName } indexKey)
        {
            _copiesWithIndex.Add(indexKey.Copy);
        }
        else if (LogObjectKeys.ParseSealed(key) is { } part
            && int.TryParse(part.Name, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            if (!_partSizesByCopy.TryGetValue(part.Copy, out var parts))
            {
                _partSizesByCopy[part.Copy] = parts = [];
            }

            parts[number] = bytes;
        }
    }

    /// <summary>
    /// Finds the first copy whose parts all exist and have the sizes recorded in its index. Any such copy will do, because they all hold
    /// the same entries.
    /// </summary>
    public async ValueTask<(string Name, SealedIndex Index)?> FindCompleteCopyAsync(ObjectInspectionSource storage, CancellationToken ct)
    {
        foreach (var name in _copiesWithIndex)
        {
            // A corrupt index is reported as damage only for the copy that the segment's metadata record refers to.
            if (await ReadIndexAsync(storage, name, ct) is ({ } index, _, _) && index.Blocks.GroupBy(b => b.Part)
                .All(part => PartsOf(name).GetValueOrDefault(part.Key, -1) == part.Sum(b => (long)b.Bytes)))
            {
                return (name, index);
            }
        }

        return null;
    }

    public async ValueTask<(SealedIndex? Index, ReadOnlyMemory<byte> Bytes, string? Problem)> ReadIndexAsync(
        ObjectInspectionSource storage, string name, CancellationToken ct)
    {
        var key = LogObjectKeys.SealedIndex(log, segment, name);
        if (await storage.GetAsync(key, payload: true, ct) is not { } bytes)
        {
            return (null, default, "expected an index, found no object");
        }

        try
        {
            return (SealedIndex.Decode(bytes.Span, log, segment, key), bytes, null);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return (null, bytes, e.Message);
        }
    }
}
