using System.Collections.Immutable;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>The highest tombstone of each document among the <see cref="RecentReceipts"/> (S24), whose lock guards it.</summary>
internal sealed class RecentTombstones
{
    private readonly Dictionary<UInt128, (long Version, Timestamp Tick)> _byDocument = [];

    /// <summary>The tick of the latest change.</summary>
    public Timestamp ChangedAt { get; private set; }

    public ImmutableArray<Tombstone> Find(ImmutableArray<UInt128> documents) =>
        [.. documents.Where(_byDocument.ContainsKey).Select(document => new Tombstone(document, _byDocument[document].Version))];

    public void Add(LoggedReceipt logged)
    {
        foreach (var tombstone in Tombstone.In(logged.Receipt))
        {
            ChangedAt = logged.Tick;
            if (_byDocument.TryGetValue(tombstone.Document, out var known) && known.Version > tombstone.Version)
            {
                // The lower one must outlast it, so it is kept for as long.
                _byDocument[tombstone.Document] = (known.Version, tombstone.IsLifted ? known.Tick : logged.Tick);
            }
            else if (tombstone.IsLifted)
            {
                _byDocument.Remove(tombstone.Document);
            }
            else
            {
                _byDocument[tombstone.Document] = (tombstone.Version, logged.Tick);
            }
        }
    }

    public void Expire(LoggedReceipt logged)
    {
        foreach (var tombstone in Tombstone.In(logged.Receipt))
        {
            if (_byDocument.GetValueOrDefault(tombstone.Document).Tick == logged.Tick)
            {
                _byDocument.Remove(tombstone.Document);
            }
        }
    }

    public void Clear() => _byDocument.Clear();
}
