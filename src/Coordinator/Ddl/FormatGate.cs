using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>
/// Rejects a schema change that some process of the cluster could not read. An older process would silently tokenize a text field with the
/// wrong analyzer.
/// </summary>
public static class FormatGate
{
    /// <exception cref="MiniMilvusException">Invalid: the command needs a later cluster version.</exception>
    public static async ValueTask RequireAsync(IMetaStore meta, DdlCommand command, CancellationToken ct)
    {
        var field = FieldsOf(command).FirstOrDefault(f => f.AnalyzerVersion >= AnalyzerVersions.Fourth);
        if (field is not null && await DeploymentMark.FindVersionAsync(meta, ct) is < ProtocolVersion.Eighth and var found)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"field '{field.Name}' with {AnalyzerVersions.Parameter} {field.AnalyzerVersion}: "
                + $"expected cluster version {ProtocolVersion.Eighth}, found {found}; "
                + "it rises once every process has been upgraded and ClusterVersionDelay has passed");
        }
    }

    private static ImmutableArray<FieldSchema> FieldsOf(DdlCommand command) => command switch
    {
        CreateCollection c => c.Schema.Fields,
        AddField c => [c.Field],
        AlterField c => [c.Field],
        _ => [],
    };
}
