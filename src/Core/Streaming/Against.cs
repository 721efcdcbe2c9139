namespace MiniMilvus.Core.Streaming;

/// <summary>The writes of its deleted keys that an append conflicts with (S13).</summary>
public enum Against
{
    /// <summary>For an insert or upsert, which reads no values.</summary>
    Nothing,

    /// <summary>
    /// For a delete of the rows that passed a filter. It spares later rows, so it can be ordered before any other write. A partial upsert,
    /// however, would copy the deleted values forward.
    /// </summary>
    PartialUpserts,

    /// <summary>For a partial upsert.</summary>
    AllWrites,
}
