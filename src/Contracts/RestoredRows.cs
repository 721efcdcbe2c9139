using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Contracts;

/// <summary>
/// Marks the inserts of a restore. They replace no rows, because a backup can have several rows of one key (S17). They also need a
/// privilege that removes rows.
/// </summary>
public static class RestoredRows
{
    private const string Property = "minimilvus.restoring";

    /// <summary>The <c>base</c> of such a request.</summary>
    public static MsgBase Mark() => new() { Properties = { [Property] = "true" } };

    /// <summary>Whether a request has the <see cref="Mark"/>.</summary>
    public static bool AreIn(InsertRequest request) => request.Base?.Properties.ContainsKey(Property) == true;
}
