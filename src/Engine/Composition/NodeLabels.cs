using System.Collections;
using System.Collections.Immutable;

namespace MiniMilvus.Engine.Composition;

/// <summary>What a node says of itself, in Milvus's environment variables: <c>MILVUS_SERVER_LABEL_zone=a</c>.</summary>
internal static class NodeLabels
{
    private const string Prefix = "MILVUS_SERVER_LABEL_";

    /// <summary>Null when there are none.</summary>
    public static ImmutableSortedDictionary<string, string>? Of(IDictionary environment)
    {
        var labels = environment.Keys.Cast<string>().Where(k => k.StartsWith(Prefix, StringComparison.Ordinal) && k.Length > Prefix.Length)
            .ToImmutableSortedDictionary(k => k[Prefix.Length..], k => (string?)environment[k] ?? "");
        return labels.IsEmpty ? null : labels;
    }
}
