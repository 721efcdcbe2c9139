using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// A segment's objects by block number. If the log is fenced by a metadata lock, two objects may have the same number: a block from the
/// fenced writer, and the footer from its successor. The footer takes precedence, because it has the higher fencing token.
/// </summary>
internal sealed class SegmentObjects(string log, long segment)
{
    private readonly SortedDictionary<long, (string Key, long Bytes, long FencingToken)> _blocks = [];
    private readonly List<(long Number, string Key)> _superseded = [];
    private (string Suffix, long FencingToken) _originalWriter = ("", long.MaxValue);

    public string Log => log;

    public long Segment => segment;

    public IEnumerable<long> Numbers => _blocks.Keys;

    /// <summary>Blocks superseded by a later term's footer.</summary>
    public IEnumerable<(long Number, string Key)> Superseded => _superseded;

    /// <summary>
    /// Block numbers, ordered by descending fencing token and then by descending number. The block that records the highest confirmed
    /// position comes first.
    /// </summary>
    public IEnumerable<long> NumbersNewestFirst =>
        _blocks.OrderByDescending(b => b.Value.FencingToken).ThenByDescending(b => b.Key).Select(b => b.Key);

    public void Add(string key, long bytes)
    {
        if (LogObjectKeys.ParseBlock(key) is not { } block)
        {
            return;
        }

        if (block.FencingToken > 0 && block.FencingToken < _originalWriter.FencingToken)
        {
            // The original writer has the lowest fencing token. Its keys end with ".EPOCH.TOKEN".
            _originalWriter = (key[key.IndexOf('.', key.LastIndexOf('/'))..], block.FencingToken);
        }

        if (!_blocks.TryGetValue(block.Number, out var existing) || existing.FencingToken < block.FencingToken)
        {
            _blocks[block.Number] = (key, bytes, block.FencingToken);
            if (existing.Key is not null)
            {
                _superseded.Add((block.Number, existing.Key));
            }

            return;
        }

        _superseded.Add((block.Number, key));
    }

    /// <summary>
    /// Returns a block's object key. If the block was not listed, returns the key that the segment's original writer would use.
    /// </summary>
    public string KeyOf(long number) =>
        _blocks.TryGetValue(number, out var block) ? block.Key : LogObjectKeys.Block(log, segment, number) + _originalWriter.Suffix;

    public long BytesOf(long number, long defaultBytes) => _blocks.TryGetValue(number, out var block) ? block.Bytes : defaultBytes;
}
