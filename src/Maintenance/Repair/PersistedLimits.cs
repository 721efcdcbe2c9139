using System.Buffers.Binary;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>The limits of the issued ids and timestamps. Each is followed by the epoch of its owner; both are big-endian.</summary>
internal sealed class PersistedLimits(MetaRange metadata)
{
    public ulong Of(string key) => BinaryPrimitives.ReadUInt64BigEndian(ValueOf(key));

    public MetaOperation.Put Raise(string key, ulong limit)
    {
        var value = ValueOf(key);
        BinaryPrimitives.WriteUInt64BigEndian(value, limit);
        return new(key, value);
    }

    private byte[] ValueOf(string key) => metadata.Entries.FirstOrDefault(e => e.Key == key)?.Value.ToArray() ?? new byte[16];
}
