using System.Buffers;
using System.Text;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Simulation.Network;

/// <summary>Recognizes the shortcuts of a restart in one process's requests to the bucket.</summary>
internal sealed class RestartShortcuts
{
    public const string ShortProbe = "a restart confirmed the recorded probe with one race";
    public const string FenceWithoutListing = "a restart fenced an exited owner without listing the journal again";
    public const string AssignedTogether = "several channels were assigned in one journal object";
    public const string EndFromListing = "a recovery took the end of a segment from the listing";
    public const string BlockFetchedOnce = "recovery and compaction shared the request for a block";

    private readonly Dictionary<string, int> _gets = [];
    private readonly Dictionary<(string Log, long Segment), long> _recoveredEnds = [];
    private bool _hasProbed;
    private bool _hasListedSinceProbe;

    public static string[] All => [ShortProbe, FenceWithoutListing, AssignedTogether, EndFromListing, BlockFetchedOnce];

    public string Get(string key)
    {
        if (LogObjectKeys.ParseBlock(key) is not null)
        {
            _gets[key] = _gets.GetValueOrDefault(key) + 1;
        }

        return key;
    }

    public void List(string prefix) => _hasListedSinceProbe |= prefix == BucketJournal.ServerPrefix;

    public void Put(string key, ReadOnlySequence<byte> content)
    {
        if (key.StartsWith(ConditionalPutProbe.Scratch, StringComparison.Ordinal))
        {
            (_hasProbed, _hasListedSinceProbe) = (_hasProbed || key.EndsWith("/first", StringComparison.Ordinal), false);
        }
        else if (key.StartsWith(BucketJournal.ServerPrefix, StringComparison.Ordinal) && char.IsAsciiDigit(key[^1]))
        {
            var stored = JournalObject.Decode(long.Parse(key[BucketJournal.ServerPrefix.Length..], provider: null), content.ToArray(), key);
            var assignments = stored.Payload.AsSpan().Count(Encoding.UTF8.GetBytes(CatalogKeys.AssignmentPrefix));
            Happened.Shared.AddIf(stored.Kind == JournalObjectKind.Records && assignments > 1, AssignedTogether);
            Happened.Shared.AddIf(stored.Kind == JournalObjectKind.Fence && !_hasProbed, ShortProbe);
            Happened.Shared.AddIf(stored.Kind == JournalObjectKind.Fence && !_hasListedSinceProbe, FenceWithoutListing);
        }
        else if (LogObjectKeys.ParseBlock(key) is var (log, segment, number, _) && content.Length == BlockHeader.Bytes
            && _gets.ContainsKey(LogObjectKeys.Block(log, segment, number - 1)))
        {
            _recoveredEnds[(log, segment)] = number;
            Happened.Shared.AddIf(!_gets.ContainsKey(key), EndFromListing);
        }
        else if (LogObjectKeys.ParseSealed(key) is { } copy && _recoveredEnds.Remove((copy.Log, copy.Segment), out var end))
        {
            Happened.Shared.AddIf(_gets[LogObjectKeys.Block(copy.Log, copy.Segment, end - 1)] == 1, BlockFetchedOnce);
        }
    }
}
