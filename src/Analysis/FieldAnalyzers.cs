using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis;

/// <summary>
/// The analyzers of a text field: one from <c>analyzer_params</c>, or several from <c>multi_analyzer_params</c>. Immutable and thread-safe.
/// </summary>
public sealed class FieldAnalyzers
{
    private const string SingleKey = "analyzer_params";
    private const string MultiKey = "multi_analyzer_params";
    private const string DefaultName = "default";

    // Word lists can be long, so they are parsed once per schema instance and not per request.
    private static readonly ConditionalWeakTable<FieldSchema, FieldAnalyzers> s_cache = [];

    private readonly TextAnalyzer _default;
    private readonly FrozenDictionary<string, TextAnalyzer> _named = FrozenDictionary<string, TextAnalyzer>.Empty;

    private FieldAnalyzers(TextAnalyzer only) => _default = only;

    private FieldAnalyzers(AnalyzerOptions multi, int version)
    {
        multi.RejectOtherThan(AnalyzerComponents.MultiAnalyzerOptions);
        ByField = multi.Get("by_field").AsText();
        var analyzers = multi.Get("analyzers").Members().ToDictionary(m => m.Name, m => Analyzers.Create(m.Value, version));
        _default = analyzers.GetValueOrDefault(DefaultName) ?? throw multi.Get("analyzers").Unexpected($"an analyzer named {DefaultName}");
        var named = new Dictionary<string, TextAnalyzer>(analyzers);
        foreach (var (alias, target) in multi.Find("alias")?.Members() ?? [])
        {
            named[alias] = analyzers.GetValueOrDefault(target.AsText(), _default);
        }

        _named = named.ToFrozenDictionary();
    }

    /// <summary>The field whose value names each row's analyzer, or null if there is only one analyzer.</summary>
    public string? ByField { get; }

    /// <summary>Throws Invalid for malformed parameters, with the reason NotSupported for unknown components and options.</summary>
    public static FieldAnalyzers Of(FieldSchema field) => s_cache.GetValue(field, Create);

    public static TextAnalyzer DefaultOf(FieldSchema field) => Of(field)._default;

    /// <summary>The analyzer with this name or alias. As in Milvus, any other name selects the default.</summary>
    public TextAnalyzer Named(string? name) => name is null ? _default : _named.GetValueOrDefault(name, _default);

    /// <summary>Maps a row number to the row's analyzer.</summary>
    /// <param name="columns">Must include the column of <see cref="ByField"/>.</param>
    public Func<int, TextAnalyzer> ByRow(CollectionSchema schema, ImmutableArray<Column> columns)
    {
        if (ByField is null)
        {
            return _ => _default;
        }

        var field = schema.Find(ByField)?.Id;
        var names = columns.FirstOrDefault(c => c.Field == field) as StringColumn
            ?? throw MiniMilvusException.Internal($"{MultiKey}: expected a column for by_field '{ByField}', found none");
        return row => Named(names.IsNull(row) ? null : names.Values.Span[row]);
    }

    private static FieldAnalyzers Create(FieldSchema field)
    {
        var version = field.AnalyzerVersion;
        if (version is < AnalyzerVersions.Second or > AnalyzerVersions.Current)
        {
            return new FieldAnalyzers(TextAnalyzer.Of(field));
        }

        var single = Parameter(field, SingleKey);
        if (Parameter(field, MultiKey) is not { } multi)
        {
            var options = AnalyzerOptions.Parse(single ?? "{}", $"field '{field.Name}': {SingleKey}");
            return new FieldAnalyzers(Analyzers.Create(options, version));
        }

        return single is null && !field.IsMatched
            ? new FieldAnalyzers(AnalyzerOptions.Parse(multi, $"field '{field.Name}': {MultiKey}"), version)
            : throw MiniMilvusException.Invalid(
                $"field '{field.Name}': {MultiKey} cannot be combined with {(single is null ? "enable_match" : SingleKey)}");
    }

    /// <summary>Clients send an unset parameter as an empty string, null or an empty object.</summary>
    private static string? Parameter(FieldSchema field, string key) =>
        field.TypeParams.GetValueOrDefault(key) is { } json and not ("" or "null" or "{}") ? json : null;
}
