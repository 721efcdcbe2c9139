namespace MiniMilvus.Proxy.Compatibility;

/// <summary>
/// Classifies every request field, property and parameter of Milvus 2.6, so that none is ignored by accident. CompatibilityTests compares
/// the table with the protos and with the server's behavior, and generates docs/compatibility.md from it.
/// </summary>
internal static partial class CompatibilityTable
{
    /// <summary>The scope of a field that means the same in every message that has it.</summary>
    public const string AnyMessage = "*";

    public const string CollectionProperty = "Collection properties";
    public const string DatabaseProperty = "Database properties";
    public const string TypeParameter = "Type parameters";
    public const string AnalyzerOption = "Analyzer options";
    public const string Tokenizer = "Tokenizers";
    public const string TokenFilter = "Token filters";
    public const string IndexType = "Index types";
    public const string IndexParameter = "Index parameters";
    public const string SearchParameter = "Search parameters";
    public const string RankParameter = "Hybrid search parameters";
    public const string QueryParameter = "Query parameters";
    public const string RerankerParameter = "Reranker parameters";
    public const string HighlighterParameter = "Highlighter parameters";
    public const string ImportOption = "Import options";

    public static IReadOnlyList<string> UnimplementedRpcs { get; } =
    [
        "CreateNamespace", "DescribeNamespace", "ListNamespaces", "DropNamespace", "HasNamespace",
        "GetNamespaceStats", "CalcDistance", "AddCollectionStructField", "Dummy", "RegisterLink", "ListIndexedSegment",
        "DescribeSegmentIndexData", "ReplicateMessage", "AddFileResource", "RemoveFileResource", "ListFileResources", "AddUserTags",
        "DeleteUserTags", "GetUserTags", "ListUsersWithTag", "CreateRowPolicy", "DropRowPolicy", "ListRowPolicies", "UpdateRowPolicy",
        "SetRLSPrincipalTags", "GetRLSPrincipalTags", "ListRLSPrincipals", "DeleteRLSPrincipalTags", "UpdateReplicateConfiguration",
        "GetReplicateConfiguration", "GetReplicateInfo", "CreateReplicateStream", "ComputePhraseMatchSlop",
        "RestoreExternalSnapshot",
        "ExportSnapshot", "GetExportSnapshotState",
        "BatchUpdateManifest", "RefreshExternalCollection", "GetRefreshExternalCollectionProgress",
        "ListRefreshExternalCollectionJobs",
    ];

    /// <summary>Null for a name that Milvus does not define.</summary>
    public static CompatibilityRule? Find(string scope, string name) =>
        Parameters.FirstOrDefault(rule => rule.Scopes[0] == scope && rule.Names.Contains(name));

    private static CompatibilityRule Applied(string scopes, string names, string note = "") => Rule(Treatment.Applied, scopes, names, note);

    private static CompatibilityRule NoEffect(string scopes, string names, string note) => Rule(Treatment.NoEffect, scopes, names, note);

    private static CompatibilityRule Rejected(string scopes, string names, string note) => Rule(Treatment.Rejected, scopes, names, note);

    private static CompatibilityRule Rule(Treatment treatment, string scopes, string names, string note) =>
        new(treatment, scopes.Split(", "), names.Split(' '), note);
}
