namespace MiniMilvus.Woodpecker.Backends;

internal enum BlockReadKind
{
    Block,
    /// <summary>A block that ends before the requested entry.</summary>
    Skipped,
    Footer,
    /// <summary>Nothing has been written here.</summary>
    NotYet,
    /// <summary>Invalid bytes. Below the confirmed position this is corruption; otherwise it is an incomplete write (W16).</summary>
    Bad,
}
