using Google.Protobuf;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Proxy.Reading;

/// <summary>Estimates what the filters of a request take while it runs, without parsing them.</summary>
internal static class FilterMemory
{
    /// <summary>A name, value or operator: in the tree, in the lists that grow while it is built, and in the compiled filter.</summary>
    private const int TokenBytes = 160;

    /// <summary>A character of a string: as UTF-16, as UTF-8, and encoded for a query node.</summary>
    private const int CharBytes = 6;

    private enum CharClass
    {
        Separator,
        Word,
        Symbol,
    }

    public static long Of(IMessage? request) => request switch
    {
        QueryRequest query => Of(query.Expr, query.ExprTemplateValues),
        SearchRequest search => Of(search.Dsl, search.ExprTemplateValues) + OfBoosts(search.FunctionScore),
        HybridSearchRequest hybrid => hybrid.Requests.Sum(Of) + OfBoosts(hybrid.FunctionScore),
        DeleteRequest delete => Of(delete.Expr, delete.ExprTemplateValues),
        UpsertRequest upsert => Of(upsert.ReplaceFilter, upsert.ExprTemplateValues),
        ExportRequest export => Of(export.Filter, []),
        _ => 0,
    };

    private static long OfBoosts(FunctionScore? score) => score?.Functions.SelectMany(f => f.Params).Sum(p => Of(p.Value, [])) ?? 0;

    /// <summary>A template counts for each of its uses, because the parser copies its values.</summary>
    private static long Of(string text, MapField<string, TemplateValue> templates)
    {
        var sizes = templates.Count == 0 ? null : templates.ToDictionary(t => t.Key, t => OfValue(t.Value));
        var bytes = (long)CharBytes * text.Length;
        var previous = CharClass.Separator;
        for (var at = 0; at < text.Length; at++)
        {
            var current = ClassOf(text[at]);
            if (text[at] is '"' or '\'')
            {
                bytes += TokenBytes;
                at = EndOfString(text, at);
            }
            else if (text[at] == '{')
            {
                var end = text.IndexOf('}', at);
                if (end < 0)
                {
                    break; // The parser stops here too.
                }

                bytes += TokenBytes + (sizes?.GetValueOrDefault(text[(at + 1)..end].Trim()) ?? 0);
                at = end;
            }
            else if (current != previous && current != CharClass.Separator)
            {
                bytes += TokenBytes;
            }

            previous = current;
        }

        return Math.Max(bytes, sizes?.Values.Sum() ?? 0); // Unused templates are converted too.
    }

    private static CharClass ClassOf(char c) => c switch
    {
        ',' or '"' or '\'' => CharClass.Separator,
        _ when char.IsWhiteSpace(c) => CharClass.Separator,
        _ when char.IsLetterOrDigit(c) || c is '_' or '.' => CharClass.Word,
        _ => CharClass.Symbol,
    };

    /// <returns>The position of the closing quote, or one beyond the text.</returns>
    private static int EndOfString(string text, int start)
    {
        var at = start + 1;
        while (at < text.Length && text[at] != text[start])
        {
            at += text[at] == '\\' ? 2 : 1;
        }

        return at;
    }

    private static long OfValue(TemplateValue value) => (TokenBytes * CountOf(value.ArrayVal)) + ((long)CharBytes * value.CalculateSize());

    private static long CountOf(TemplateArrayValue? array) =>
        array?.BoolData?.Data.Count ?? array?.LongData?.Data.Count ?? array?.DoubleData?.Data.Count ?? array?.StringData?.Data.Count
        ?? array?.JsonData?.Data.Count ?? array?.ArrayData?.Data.Sum(inner => 1 + CountOf(inner)) ?? 0;
}
