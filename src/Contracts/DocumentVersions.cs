using System.Globalization;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Contracts;

/// <summary>How a collection declares its documents and their versions, and how the reply to a write counts the skipped rows.</summary>
public static class DocumentVersions
{
    /// <summary>The property that names an Int64 or Timestamptz field. A document has the rows of its highest version.</summary>
    public const string VersionProperty = "minimilvus.version_field";

    /// <summary>The property that names the field that groups rows into documents. Without it, each key is a document.</summary>
    public const string DocumentProperty = "minimilvus.document_field";

    private const string SkippedKey = "skip_count";

    /// <summary>The rows of an insert or upsert that were not written, because their document has a higher version.</summary>
    public static long SkippedIn(MutationResult result) => result.Status?.ExtraInfo.GetValueOrDefault(SkippedKey) is { } text
        ? long.Parse(text, CultureInfo.InvariantCulture)
        : 0;

    /// <summary>Whether the reply is from a collection with versions.</summary>
    public static bool CountsSkipped(MutationResult result) => result.Status?.ExtraInfo.ContainsKey(SkippedKey) == true;

    /// <summary>Sets what <see cref="SkippedIn"/> returns.</summary>
    public static void SetSkipped(MutationResult result, long rows) =>
        result.Status.ExtraInfo[SkippedKey] = rows.ToString(CultureInfo.InvariantCulture);
}
