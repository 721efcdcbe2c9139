namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>The state of an inspected block.</summary>
public enum BlockVerdict
{
    /// <summary>The header is valid, and so is the payload if it was read.</summary>
    Intact,
    /// <summary>The block is invalid, and there is evidence that it was confirmed (W16).</summary>
    Damaged,
    /// <summary>The block is invalid, with no evidence of an ack: it is partly written, in flight, or the log's last block.</summary>
    TornTail,
}
