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
    public async ValueTask<(string Name, SealedIndex Index, ReadOnlyMemory<byte> Bytes)?> FindCompleteCopyAsync(
        ObjectInspectionSource storage, CancellationToken ct)
    {
        foreach (var name in _copiesWithIndex)
        {
            if (await storage.TryGetAsync(LogObjectKeys.SealedIndex(log, segment, name), ct) is not { } bytes)
            {
                continue;
            }

            try
            {
                var index = SealedIndex.Decode(bytes.Span, log, segment, name);
                var sizes = index.Blocks.GroupBy(b => b.Part).ToDictionary(g => g.Key, g => g.Sum(b => (long)b.Bytes));
                if (sizes.All(s => PartsOf(name).TryGetValue(s.Key, out var size) && size == s.Value))
                {
                    return (name, index, bytes);
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                // Try the next copy. A corrupt index is reported as damage only for the copy that the segment's metadata record refers to.
                continue;
            }
        }

        return null;
    }
}
