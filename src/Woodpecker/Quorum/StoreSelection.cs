using MiniMilvus.Core.Errors;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>A store considered for a new segment.</summary>
/// <param name="Zone">Empty if no zone is configured.</param>
/// <param name="IsUp">The store has a session and free space, is not draining, and has not recently failed to respond.</param>
/// <param name="MayBeUp">The store is up, or counts as down only because it has no session or did not answer recently.</param>
internal readonly record struct StoreCandidate(string Id, string Zone, bool IsUp, bool MayBeUp = false);

/// <summary>
/// Chooses the stores for a new segment. It prefers live stores, then distinct zones, and breaks ties by rendezvous hashing. If there are
/// too few live stores, the set is filled with stores that are down, because they may recover before another store fails.
/// </summary>
internal static class StoreSelection
{
    /// <summary>Throws Unavailable if no ack quorum is up, too few stores are registered, or a zone has no store.</summary>
    /// <param name="zones">The eligible zones; empty means all.</param>
    public static ReplicaSet Select(
        QuorumSize size, IReadOnlyCollection<StoreCandidate> stores, IReadOnlyList<string> zones, string log, long segment)
    {
        if (zones.FirstOrDefault(zone => stores.All(s => s.Zone != zone)) is { } emptyZone)
        {
            var found = string.Join(", ", stores.Select(s => $"'{s.Zone}'").Distinct().Order(StringComparer.Ordinal));
            throw MiniMilvusException.Unavailable(
                $"log segment {log}/{segment}: expected a log store in zone '{emptyZone}' (Woodpecker:Zones), found zones {found}");
        }

        stores = FilterByZones(zones, stores);
        var upCount = stores.Count(s => s.IsUp);
        if (stores.Count < size.Replicas || upCount < size.Acks)
        {
            throw MiniMilvusException.Unavailable(
                $"log segment {log}/{segment}: expected {size.Replicas} log stores, {size.Acks} of them up, "
                + $"found {stores.Count} with {upCount} up{Describe(stores)}");
        }

        var remaining = stores.OrderBy(s => Hash($"{log}/{segment}/{s.Id}")).ThenBy(s => s.Id, StringComparer.Ordinal).ToList();
        var chosen = new List<StoreCandidate>(size.Replicas);
        while (chosen.Count < size.Replicas)
        {
            var next = remaining.OrderBy(s => s.IsUp ? 0 : 1)
                .ThenBy(s => s.Zone.Length == 0 ? 0 : chosen.Count(c => c.Zone == s.Zone)).First();
            remaining.Remove(next);
            chosen.Add(next);
        }

        return ReplicaSet.Of(size.Acks, [.. chosen.Select(s => s.Id)]);
    }

    /// <summary>Whether <see cref="Select"/> would return only live stores.</summary>
    public static bool HasEnoughLiveStores(QuorumSize size, IReadOnlyCollection<StoreCandidate> stores, IReadOnlyList<string> zones) =>
        zones.All(zone => stores.Any(s => s.Zone == zone)) && FilterByZones(zones, stores).Count(s => s.IsUp) >= size.Replicas;

    public static IReadOnlyCollection<StoreCandidate> FilterByZones(
        IReadOnlyList<string> zones, IReadOnlyCollection<StoreCandidate> stores) =>
        zones.Count == 0 ? stores : [.. stores.Where(s => zones.Contains(s.Zone))];

    // A CRC would not do: it is linear, so it ranks the stores in only a few orders and overloads some of them.
    private static ulong Hash(string text) => BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    private static string Describe(IReadOnlyCollection<StoreCandidate> stores)
    {
        var states = stores.OrderBy(s => s.Id, StringComparer.Ordinal).Select(s => $"{s.Id} {(s.IsUp ? "up" : "down")}");
        return stores.Count == 0 ? "" : $" ({string.Join(", ", states)})";
    }
}
