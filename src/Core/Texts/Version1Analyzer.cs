using System.Collections.Frozen;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// Analyzer version 1: <c>standard</c>, <c>english</c> (stop words, then Porter's stemmer), or a tokenizer with filters. Stored rows depend
/// on its exact output, including the options that it ignores. Do not change it.
/// </summary>
internal sealed class Version1Analyzer
{
    private const string Parameters = "analyzer_params";

    private static readonly string[] s_english =
    [
        "a", "an", "and", "are", "as", "at", "be", "but", "by", "for", "if", "in", "into", "is", "it", "no", "not", "of", "on", "or",
        "such", "that", "the", "their", "then", "there", "these", "they", "this", "to", "was", "will", "with",
    ];

    private readonly bool _splitsAtWhitespace;
    private readonly List<Func<string, string?>> _filters = [];
    private readonly WordCache _words;

    private Version1Analyzer(JsonElement given, string field)
    {
        _words = new WordCache($"{AnalyzerVersions.First} {given.GetRawText()}", Filter);
        switch (Text(given, "type"))
        {
            case "standard" or null when !given.TryGetProperty("tokenizer", out _):
                _filters.Add(ToLower);
                AddStop(given, []);
                break;
            case "english":
                _filters.Add(ToLower);
                AddStop(given, s_english);
                _filters.Add(EnglishStemmer.Stem);
                break;
            case null when Text(given, "tokenizer") is ("standard" or "whitespace") and var tokenizer:
                _splitsAtWhitespace = tokenizer == "whitespace";
                if (given.TryGetProperty("filter", out var filters))
                {
                    foreach (var filter in filters.EnumerateArray())
                    {
                        AddFilter(filter, field);
                    }
                }

                break;
            default:
                throw Unknown(field, given);
        }
    }

    public static Version1Analyzer Of(FieldSchema field)
    {
        var json = field.TypeParams.TryGetValue(Parameters, out var given) && given.Length > 0 ? given : "{}";
        try
        {
            using var document = JsonDocument.Parse(json);
            return new Version1Analyzer(document.RootElement, field.Name);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw MiniMilvusException.Invalid($"field '{field.Name}': {Parameters}: expected a JSON object of an analyzer, found {json}");
        }
    }

    public IEnumerable<TextToken> Analyze(string text) =>
        _words.TokensOf(text, _splitsAtWhitespace ? WordSplitter.At(text, char.IsWhiteSpace) : WordSplitter.Standard(text));

    private string[] Filter(string word)
    {
        string? token = word;
        foreach (var filter in _filters)
        {
            token = token is null ? null : filter(token);
        }

        return string.IsNullOrEmpty(token) ? [] : [token];
    }

    private void AddFilter(JsonElement filter, string field)
    {
        switch (filter.ValueKind == JsonValueKind.String ? filter.GetString() : Text(filter, "type"))
        {
            case "lowercase":
                _filters.Add(ToLower);
                break;
            case "stop":
                AddStop(filter, []);
                break;
            case "stemmer" when Text(filter, "language") == "english":
                _filters.Add(EnglishStemmer.Stem);
                break;
            default:
                throw Unknown(field, filter);
        }
    }

    private void AddStop(JsonElement given, IEnumerable<string> always)
    {
        var words = given.TryGetProperty("stop_words", out var list) ? list.EnumerateArray().Select(w => w.GetString() ?? "") : [];
        var stop = words.SelectMany(w => w == "_english_" ? s_english : [w]).Concat(always).ToFrozenSet(StringComparer.Ordinal);
        if (stop.Count > 0)
        {
            _filters.Add(token => stop.Contains(token) ? null : token);
        }
    }

    private static string ToLower(string token) => token.ToLowerInvariant();

    private static string? Text(JsonElement given, string name) =>
        given.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static MiniMilvusException Unknown(string field, JsonElement found) => MiniMilvusException.Invalid(ErrorReason.NotSupported,
        $"field '{field}': {Parameters}: expected the analyzer standard or english, or the tokenizer standard or whitespace with the "
        + $"filters lowercase, stop and an English stemmer; analyzer version 1 does not have {found.GetRawText()}");
}
