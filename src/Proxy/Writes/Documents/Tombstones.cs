using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Writes and finds the <see cref="Tombstone"/>s of a collection. They are in the log of its first shard.</summary>
internal sealed class Tombstones(IWriteClient streaming)
{
    /// <summary>A truncation changes the partition's id, and so forgets all versions.</summary>
    public static UInt128 HashOf(CollectionRecord collection, PartitionId partition, DocumentId document)
    {
        var tenant = document.Tenant.ToString();
        var text = FormattableString.Invariant($"{collection.Id.Value} {partition.Value} {tenant.Length} {tenant}{document.Name}");
        return BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    public ValueTask<ImmutableArray<Tombstone>> FindAsync(
        CollectionRecord collection, IEnumerable<UInt128> documents, CancellationToken ct) =>
        streaming.FindTombstonesAsync(collection.Channels[0], [.. documents], ct);

    /// <summary>Lets these versions in again.</summary>
    public Task LiftAsync(CollectionRecord collection, IEnumerable<Tombstone> tombstones, CancellationToken ct) =>
        WriteAsync(collection, tombstones.Select(tombstone => tombstone with { IsLifted = true }), user: null, ct);

    /// <param name="user">The user whose share of the idempotency keys they count toward, if any.</param>
    public async Task WriteAsync(CollectionRecord collection, IEnumerable<Tombstone> tombstones, string? user, CancellationToken ct)
    {
        foreach (var chunk in tombstones.Chunk(DocumentRule.NamedMax))
        {
            var key = new AppendKey(Tombstone.ToReceipt(chunk)) { IsOriginal = true, User = user };
            if (await streaming.WriteAsync(collection.Channels[0], [], condition: null, key, ct) is Stale stale)
            {
                throw stale.ToError();
            }
        }
    }
}
