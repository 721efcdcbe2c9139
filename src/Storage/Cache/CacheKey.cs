namespace MiniMilvus.Storage.Cache;

/// <summary>Identifies a read: a range of an object, the whole object, or its mapping.</summary>
internal readonly record struct CacheKey(string Object, long Offset, long Bytes)
{
    public static CacheKey Whole(string key) => new(key, 0, -1);

    public static CacheKey Mapping(string key) => new(key, 0, -2);

    public bool HasPrefix(string prefix) => Object.StartsWith(prefix, StringComparison.Ordinal);
}
