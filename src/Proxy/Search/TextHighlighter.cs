using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Analysis;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Proxy.Reading;
using CollectionSchema = MiniMilvus.Core.Schema.CollectionSchema;
using FieldSchema = MiniMilvus.Core.Schema.FieldSchema;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Milvus's lexical highlighter: cuts fragments out of the texts of hits, from the first word on that was searched for, and puts tags
/// around those words. It changes neither hits nor scores.
/// </summary>
internal sealed class TextHighlighter
{
    /// <summary>The objects of a fragment, without its text.</summary>
    private const int FragmentBytes = 128;

    private readonly CollectionSchema _schema;
    private readonly ImmutableArray<Source> _sources;
    private readonly ImmutableArray<string> _before;
    private readonly ImmutableArray<string> _after;
    private readonly int _offset;
    private readonly int _size;
    private readonly int _count;

    private TextHighlighter(CollectionSchema schema, ImmutableArray<Source> sources, RequestParams parameters)
    {
        _schema = schema;
        _sources = sources;
        _before = Tags(parameters, "pre_tags", "<em>");
        _after = Tags(parameters, "post_tags", "</em>");
        _offset = Number(parameters, "fragment_offset", missing: 0, least: 0);
        _size = Number(parameters, "fragment_size", missing: 100, least: 1);
        _count = Number(parameters, "num_of_fragments", missing: 5, least: 1);
    }

    /// <summary>The columns that it needs.</summary>
    public IEnumerable<FieldId> Fields => _sources.Select(s => s.Field.Id)
        .Union(_sources.Select(s => s.Analyzers.ByField).OfType<string>().Select(name => _schema.Find(name)!.Id));

    /// <summary>Null when none is asked for.</summary>
    /// <param name="placeholders">With the texts of a full-text search.</param>
    public static TextHighlighter? Of(Highlighter? asked, SearchPlan plan, CollectionSchema schema, ByteString placeholders)
    {
        if (asked is null)
        {
            return null;
        }

        if (asked.Type != HighlightType.Lexical)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, $"highlighter: expected a lexical one, found {asked.Type}, which this server does not support");
        }

        var parameters = RequestParams.Of(asked.Params);
        var terms = Queries(parameters.Text("highlight_query") ?? parameters.Text("queries"), schema).ToList();
        if (parameters.Flag("highlight_search_text"))
        {
            var searched = plan.Field;
            var input = searched.Function is { } function
                ? schema.Find(function.Input)!
                : throw MiniMilvusException.Invalid("highlight_search_text: expected a full-text search, "
                    + $"found one on field '{searched.Name}' of type {searched.WireType}");
            var texts = PlaceholderGroup.Parser.ParseFrom(placeholders).Placeholders[0].Values.Select(v => v.ToStringUtf8());
            terms.Add(new Marked(input, [.. texts], IsSearchText: true));
        }

        var sources = terms.GroupBy(t => t.Field.Id)
            .Select(g => new Source(g.First().Field, [.. g], plan.AnalyzerName));
        return terms.Count > 0
            ? new TextHighlighter(schema, [.. sources], parameters)
            : throw MiniMilvusException.Invalid("highlighter: expected highlight_search_text or a highlight_query, found neither");
    }

    /// <param name="result">Has the columns of <see cref="Fields"/>.</param>
    public void AddTo(SearchResultData data, SearchResult result, ScratchMemory memory, CancellationToken ct)
    {
        foreach (var source in _sources)
        {
            var texts = (StringColumn)result.Columns.First(c => c.Field == source.Field.Id);
            var analyzerOf = source.Analyzers.ByRow(_schema, result.Columns);
            var highlights = new HighlightResult { FieldName = source.Field.Name };
            for (int query = 0, row = 0; query < result.Counts.Length; query++)
            {
                var terms = source.TermsOf(query, ct);
                for (var end = row + result.Counts[query]; row < end; row++)
                {
                    ct.ThrowIfCancellationRequested();
                    var fragments = new HighlightData();
                    fragments.Fragments.AddRange(
                        texts.IsNull(row) ? [] : Fragments(texts.Values.Span[row], analyzerOf(row), terms, memory));
                    highlights.Datas.Add(fragments);
                }
            }

            data.HighlightResults.Add(highlights);
        }
    }

    private List<string> Fragments(string text, TextAnalyzer analyzer, HashSet<string> terms, ScratchMemory memory)
    {
        var words = Merge(analyzer.Analyze(text).Where(t => terms.Contains(t.Text)));
        var fragments = new List<string>();
        for (int next = 0, end = 0; next < words.Count && fragments.Count < _count;)
        {
            var start = Whole(text, Math.Max(words[next].Start - _offset, Math.Min(end, words[next].Start)));
            end = Whole(text, Math.Max(words[next].End, Math.Min(text.Length, start + _size)));
            var (fragment, at) = (new StringBuilder(), start);
            for (; next < words.Count && words[next].End <= end; next++)
            {
                // Tags are repeated for every word, and held both in the builder and in its result.
                memory.Add(2L * sizeof(char) * (_before[next % _before.Length].Length + _after[next % _after.Length].Length));
                fragment.Append(text, at, words[next].Start - at).Append(_before[next % _before.Length])
                    .Append(text, words[next].Start, words[next].End - words[next].Start).Append(_after[next % _after.Length]);
                at = words[next].End;
            }

            memory.Add(FragmentBytes + (CallMemory.Copies * (end - start)));
            fragments.Add(fragment.Append(text, at, end - at).ToString());
        }

        return fragments;
    }

    /// <summary>Overlapping tokens, such as a compound and its parts, share one pair of tags.</summary>
    private static List<(int Start, int End)> Merge(IEnumerable<TextToken> tokens)
    {
        var spans = new List<(int Start, int End)>();
        foreach (var token in tokens.OrderBy(t => t.Start))
        {
            if (spans is [.., var last] && token.Start < last.End)
            {
                spans[^1] = (last.Start, Math.Max(last.End, token.Start + token.Length));
            }
            else
            {
                spans.Add((token.Start, token.Start + token.Length));
            }
        }

        return spans;
    }

    /// <summary>Cuts no character in two.</summary>
    private static int Whole(string text, int at) => at > 0 && at < text.Length && char.IsLowSurrogate(text[at]) ? at - 1 : at;

    /// <summary>
    /// What text_match looked for, to be given once more: <c>[{"type": "TextMatch", "field": "text", "text": "red fox"}]</c>.
    /// </summary>
    private static IEnumerable<Marked> Queries(string? json, CollectionSchema schema)
    {
        if (json is null)
        {
            return [];
        }

        try
        {
            using var document = JsonDocument.Parse(json);
            return [.. document.RootElement.EnumerateArray().Select(query => Query(query, schema))];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw MiniMilvusException.Invalid($"highlight_query: expected a list of objects with type, field and text, found '{json}'");
        }
    }

    private static Marked Query(JsonElement query, CollectionSchema schema)
    {
        var (type, name) = (query.GetProperty("type").GetString(), query.GetProperty("field").GetString() ?? "");
        if (type != "TextMatch")
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"highlight_query: expected the type TextMatch, found '{type}'");
        }

        return schema.Find(name) is { WireType: Core.Schema.DataType.VarChar } field
            ? new Marked(field, [query.GetProperty("text").GetString() ?? ""], IsSearchText: false)
            : throw MiniMilvusException.Invalid(ErrorReason.FieldNotFound, $"highlight_query: expected a VarChar field, found '{name}'");
    }

    private static ImmutableArray<string> Tags(RequestParams parameters, string key, string missing)
    {
        if (parameters.Text(key) is not { } json)
        {
            return [missing];
        }

        try
        {
            using var document = JsonDocument.Parse(json);
            ImmutableArray<string> tags = [.. document.RootElement.EnumerateArray().Select(t => t.GetString() ?? "")];
            return tags.IsEmpty ? [missing] : tags;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw MiniMilvusException.Invalid($"{key}: expected a list of strings, found '{json}'");
        }
    }

    private static int Number(RequestParams parameters, string key, int missing, int least)
    {
        var number = parameters.Integer(key) ?? missing;
        return number >= least && number <= int.MaxValue / 2
            ? (int)number
            : throw MiniMilvusException.Invalid($"{key}: expected a number of at least {least}, found {number}");
    }

    /// <summary>The text of a search or of a text_match.</summary>
    /// <param name="Texts">One text for all queries, or one for each.</param>
    private sealed record Marked(FieldSchema Field, string[] Texts, bool IsSearchText)
    {
        public IEnumerable<string> TermsOf(int query, TextAnalyzer analyzer, CancellationToken ct) =>
            (IsSearchText ? analyzer.ForRanking : analyzer.ForMatching).Tokens(QueryText.Admit(Texts[Texts.Length == 1 ? 0 : query], ct));
    }

    /// <summary>A text field and what is marked in it.</summary>
    private sealed record Source(FieldSchema Field, ImmutableArray<Marked> Texts, string? AnalyzerName)
    {
        public FieldAnalyzers Analyzers { get; } = FieldAnalyzers.Of(Field);

        public HashSet<string> TermsOf(int query, CancellationToken ct) =>
            [.. Texts.SelectMany(marked => marked.TermsOf(query, Analyzers.Named(AnalyzerName), ct))];
    }
}
