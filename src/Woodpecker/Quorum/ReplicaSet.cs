using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>A segment's ack quorum and log stores, recorded in the metadata as <c>2/ID,ID,ID</c>.</summary>
internal sealed record ReplicaSet(QuorumSize Size, ImmutableArray<string> Stores)
{
    public static ReplicaSet Of(int acks, IReadOnlyCollection<string> stores) => new(new QuorumSize(stores.Count, acks), [.. stores]);

    /// <summary>
    /// Parses the form stored in the metadata. Throws Corrupted for invalid text instead of using default stores, because a store that
    /// never held the segment would report it as empty during recovery.
    /// </summary>
    public static ReplicaSet Parse(string log, long segment, string? text)
    {
        var slash = text?.IndexOf('/', StringComparison.Ordinal) ?? -1;
        if (slash > 0 && int.TryParse(text.AsSpan(0, slash), NumberStyles.None, CultureInfo.InvariantCulture, out var acks))
        {
            var stores = text![(slash + 1)..].Split(',');
            if (acks >= 1 && acks <= stores.Length
                && stores.All(s => s.Length > 0) && stores.Distinct(StringComparer.Ordinal).Count() == stores.Length)
            {
                return Of(acks, stores);
            }
        }

        throw MiniMilvusException.Corrupted(
            $"metadata of log segment {log}/{segment}: expected its replicas as 'ACKS/STORE,STORE,…', found '{text}'");
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Size.Acks}/{string.Join(',', Stores)}");
}
