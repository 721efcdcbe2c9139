using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Contracts;

/// <summary>
/// Marks an insert that supplies the keys of a collection with auto id, as <c>minimilvus import</c> does. It can replace rows, so it also
/// needs the privilege Upsert.
/// </summary>
public static class SuppliedKeys
{
    private const string Property = "minimilvus.supplies_keys";

    /// <summary>The <c>base</c> of such a request.</summary>
    public static MsgBase Mark() => new() { Properties = { [Property] = "true" } };

    /// <summary>Whether a request has the <see cref="Mark"/>.</summary>
    public static bool AreIn(InsertRequest request) => request.Base?.Properties.ContainsKey(Property) == true;
}
