using System.Globalization;
using MiniMilvus.Analysis;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Assigns the analyzer version of new text fields and validates their analyzers.</summary>
internal static class AnalyzerRules
{
    public static CollectionSchema WithVersions(CollectionSchema schema) => schema with { Fields = [.. schema.Fields.Select(WithVersion)] };

    /// <summary>The current version, unless the request names one, as a described or restored schema does.</summary>
    public static FieldSchema WithVersion(FieldSchema field)
    {
        if (!field.IsAnalyzed)
        {
            return field;
        }

        var version = AnalyzerVersions.Current;
        if (field.TypeParams.TryGetValue(AnalyzerVersions.Parameter, out var text)
            && !(int.TryParse(text, CultureInfo.InvariantCulture, out version)
                && version is >= AnalyzerVersions.First and <= AnalyzerVersions.Current))
        {
            throw MiniMilvusException.Invalid($"field '{field.Name}': {AnalyzerVersions.Parameter}: "
                + $"expected {AnalyzerVersions.First} to {AnalyzerVersions.Current}, found '{text}'");
        }

        return field with { AnalyzerVersion = version };
    }

    public static void Check(CollectionSchema schema, FieldSchema field)
    {
        // Version 1 validated function inputs only. Its collections must remain restorable.
        var isChecked = field.AnalyzerVersion > AnalyzerVersions.First || schema.Fields.Any(f => f.Function?.Input == field.Name);
        if (isChecked && FieldAnalyzers.Of(field).ByField is { } name
            && schema.Find(name) is not { WireType: DataType.VarChar, IsAutoId: false })
        {
            throw MiniMilvusException.Invalid($"field '{field.Name}': multi_analyzer_params: by_field: "
                + $"expected a VarChar field of collection '{schema.Name}' that is not auto-id, found '{name}'");
        }
    }
}
