using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Contracts;

/// <summary>
/// Marks an insert that the server only checks, as <c>minimilvus import</c> sends it before it writes. Its partition need not exist yet.
/// The reply counts no inserted rows, and as deleted rows those that the insert would replace.
/// </summary>
public static class DryRun
{
    private const string Property = "minimilvus.dry_run";

    /// <summary>Adds the mark to those that the request has.</summary>
    public static void Mark(InsertRequest request)
    {
        request.Base ??= new();
        request.Base.Properties[Property] = "true";
    }

    /// <summary>Whether a request has the mark.</summary>
    public static bool IsAskedBy(InsertRequest request) => request.Base?.Properties.ContainsKey(Property) == true;
}
