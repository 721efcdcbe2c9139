using WireLevel = MiniMilvus.Contracts.Wire.Common.ConsistencyLevel;

namespace MiniMilvus.Client;

/// <summary>
/// The consistency level and guarantee timestamp of a read. The timestamps 0, 1 and 2 stand for Strong, Eventually and Bounded. Without a
/// level, the collection's default applies, and the client's last write is sent in case that default is Session.
/// </summary>
internal readonly record struct ReadGuarantee(WireLevel Level, ulong Timestamp, bool UseDefault)
{
    private const ulong Now = 0;
    private const ulong Anything = 1;
    private const ulong Bounded = 2;

    public static ReadGuarantee Of(ConsistencyLevel? level, ulong? timestamp, ulong lastWrite)
    {
        if (timestamp is { } given)
        {
            return new ReadGuarantee(WireLevel.Customized, given, UseDefault: false);
        }
        var ownWrite = lastWrite == 0 ? Anything : lastWrite;
        return level switch
        {
            null => new ReadGuarantee(WireLevel.Strong, ownWrite, UseDefault: true),
            ConsistencyLevel.Strong => new ReadGuarantee(WireLevel.Strong, Now, UseDefault: false),
            ConsistencyLevel.Session => new ReadGuarantee(WireLevel.Session, ownWrite, UseDefault: false),
            ConsistencyLevel.BoundedStaleness => new ReadGuarantee(WireLevel.Bounded, Bounded, UseDefault: false),
            ConsistencyLevel.Eventually => new ReadGuarantee(WireLevel.Eventually, Anything, UseDefault: false),
            ConsistencyLevel.Customized => throw new ArgumentException("The level Customized needs a guarantee timestamp."),
            _ => throw new ArgumentOutOfRangeException(nameof(level), level, "Unknown consistency level."),
        };
    }

    /// <summary>
    /// The server reads an iterator at exactly the timestamp that it is given. Session therefore becomes Strong: the client's last write
    /// may be arbitrarily old.
    /// </summary>
    public static ReadGuarantee OfFirstPage(ConsistencyLevel? level, ulong? timestamp, MilvusCollectionDescription collection)
    {
        if (level is null && timestamp is null && collection.ConsistencyLevel is ConsistencyLevel.BoundedStaleness)
        {
            return new ReadGuarantee(WireLevel.Strong, Now, UseDefault: true); // Naming Bounded would allow it to miss recent writes.
        }

        level ??= collection.ConsistencyLevel;
        return Of(level is ConsistencyLevel.Session ? ConsistencyLevel.Strong : level, timestamp, lastWrite: 0);
    }

    /// <summary>Keeps reading the snapshot of the first page. Milvus reports it only for that page, and 0 afterwards.</summary>
    public ReadGuarantee OfNextPage(ulong snapshot) => snapshot == 0 ? this : Of(level: null, snapshot, lastWrite: 0);
}
