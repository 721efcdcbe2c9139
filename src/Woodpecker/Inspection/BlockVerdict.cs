namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>The state of an inspected block.</summary>
public enum BlockVerdict
{
    /// <summary>The header is valid, and so is the payload if it was read.</summary>
    Intact,
    /// <summary>The block is invalid, and there is evidence that it was confirmed (W16).</summary>
    Damaged,
    /// <summary>
    /// The block is invalid, but nothing shows that it was acknowledged. Its write may have been interrupted or may still be in progress.
    /// Damage to the log's last block looks the same, because no later block confirms it.
    /// </summary>
    TornTail,
}
