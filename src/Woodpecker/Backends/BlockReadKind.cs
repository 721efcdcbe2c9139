namespace MiniMilvus.Woodpecker.Backends;

internal enum BlockReadKind
{
    Block,
    /// <summary>A block that ends before the requested entry.</summary>
    Skipped,
    Footer,
    /// <summary>Nothing has been written here.</summary>
    NotYet,
    /// <summary>Invalid bytes: a torn write or corruption, depending on the confirmed position (W16).</summary>
    Bad,
}
