using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>
/// Rejects a schema change that some process of the cluster could not read. An older process would exit on an unknown field type, and
/// would silently tokenize a text field with the wrong analyzer.
/// </summary>
public static class FormatGate
{
    /// <exception cref="MiniMilvusException">Invalid: the command needs a later cluster version.</exception>
    public static async ValueTask RequireAsync(IMetaStore meta, DdlCommand command, CancellationToken ct)
    {
        var (format, version) = AnalyzerFormat(command, AnalyzerVersions.Fourth) is { } eighth ? (eighth, ProtocolVersion.Eighth)
            : AnalyzerFormat(command, AnalyzerVersions.Third) is { } third ? (third, ProtocolVersion.Third)
            : (SecondFormat(command), ProtocolVersion.Second);
        if (format is not null && await DeploymentMark.FindVersionAsync(meta, ct) is { } found && found < version)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{format}: expected cluster version {version}, "
                + $"found {found}; it rises once every process has been upgraded and ClusterVersionDelay has passed");
        }
    }

    private static string? AnalyzerFormat(DdlCommand command, int versionMin) =>
        FieldsOf(command).Where(field => field.AnalyzerVersion >= versionMin).Select(Analyzer).FirstOrDefault();

    private static string? SecondFormat(DdlCommand command) => command switch
    {
        SnapshotCommand => "snapshots and forks", // An older data node would delete shared files (F7).
        CreateCollection c when c.Properties.ContainsKey(RetentionPeriod.Property) => $"property {RetentionPeriod.Property}",
        AlterCollection c when c.Set.ContainsKey(RetentionPeriod.Property) => $"property {RetentionPeriod.Property}",
        CreateIndex c when IndexParams.Of(c.Params).Text("index_type")?.ToUpperInvariant()
            is (IndexKind.Ngram or "HNSW_PRQ" or "IVF_RABITQ") and var type => $"index type {type}",
        _ => FieldsOf(command).Select(SecondFormat).FirstOrDefault(format => format is not null),
    };

    private static string? SecondFormat(FieldSchema field) =>
        field.WireType is DataType.Geometry or DataType.Timestamptz ? $"field '{field.Name}' of type {field.WireType}"
        : field.AnalyzerVersion > AnalyzerVersions.First ? Analyzer(field)
        : null;

    private static string Analyzer(FieldSchema field) => $"field '{field.Name}' with {AnalyzerVersions.Parameter} {field.AnalyzerVersion}";

    private static ImmutableArray<FieldSchema> FieldsOf(DdlCommand command) => command switch
    {
        CreateCollection c => c.Schema.Fields,
        AddField c => [c.Field],
        AlterField c => [c.Field],
        _ => [],
    };
}
