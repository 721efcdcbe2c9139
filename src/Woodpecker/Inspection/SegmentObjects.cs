using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// A segment's objects by block number. With lock fencing, a fenced writer's block and a later term's footer may share a number; the footer
/// wins.
/// </summary>
internal sealed class SegmentObjects(string log, long segment)
{
    private readonly SortedDictionary<long, (string Key, long Bytes, long Revision)> _blocks = [];
    private readonly List<(long Number, string Key)> _fenced = [];
    private (string Suffix, long Revision) _writer = ("", long.MaxValue);

    public int Count => _blocks.Count;

    public IEnumerable<long> Numbers => _blocks.Keys;

    /// <summary>Blocks superseded by a later term's footer.</summary>
    public IEnumerable<(long Number, string Key)> ShutOut => _fenced;

    /// <summary>Block numbers by descending term, then number, so the highest confirmed position comes first.</summary>
    public IEnumerable<long> NumbersThatSayMost =>
        _blocks.OrderByDescending(b => b.Value.Revision).ThenByDescending(b => b.Key).Select(b => b.Key);

    public void Add(string key, long bytes)
    {
        if (LogObjectKeys.ParseBlock(key) is not { } block)
        {
            return;
        }

        if (block.FencingToken > 0 && block.FencingToken < _writer.Revision)
        {
            _writer = (key[key.IndexOf('.', key.LastIndexOf('/'))..], block.FencingToken);
        }

        if (!_blocks.TryGetValue(block.Number, out var other) || other.Revision < block.FencingToken)
        {
            _blocks[block.Number] = (key, bytes, block.FencingToken);
            if (other.Key is not null)
            {
                _fenced.Add((block.Number, other.Key));
            }

            return;
        }

        _fenced.Add((block.Number, key));
    }

    /// <summary>For an unlisted number, returns the key that the segment's writer would use.</summary>
    public string KeyOf(long number) =>
        _blocks.TryGetValue(number, out var block) ? block.Key : LogObjectKeys.Block(log, segment, number) + _writer.Suffix;

    public long BytesOf(long number, long otherwise) => _blocks.TryGetValue(number, out var block) ? block.Bytes : otherwise;
}
