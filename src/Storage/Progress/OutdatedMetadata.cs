using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Progress;

/// <summary>The error for metadata that is older than its data (D2).</summary>
internal static class OutdatedMetadata
{
    public const string Advice = "use the metadata that last served this data (--data or --etcd.endpoints); "
        + "if this is a copy, run `minimilvus repair metadata`; see \"Old or lost metadata\" in docs/operating/troubleshooting.md";

    public static string Describe(string evidence) =>
        $"the metadata is older than its data: {evidence}. It was restored from a copy, or another server has run on a copy of it";

    public static MiniMilvusException Error(string problem) => MiniMilvusException.Invalid($"{problem}. To continue, {Advice}");
}
