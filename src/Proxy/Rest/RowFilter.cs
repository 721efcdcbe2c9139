using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Proxy.Rest;

/// <summary>A filter with the values of its templates.</summary>
internal sealed record RowFilter(string Text, Dictionary<string, TemplateValue> Values)
{
    public static RowFilter Of(JsonMembers read) => new(read.Text("filter"), TemplateText.Values(read));

    /// <summary>The rows that pass both filters. They share their templates.</summary>
    public RowFilter And(RowFilter other)
    {
        var values = new Dictionary<string, TemplateValue>(Values);
        foreach (var (name, value) in other.Values)
        {
            if (!values.TryAdd(name, value) && !values[name].Equals(value))
            {
                throw RestException.Invalid($"exprParams.{name}: two filters of the request give it different values; rename one");
            }
        }

        if (string.IsNullOrWhiteSpace(Text))
        {
            return new RowFilter(other.Text, values);
        }

        return new RowFilter(string.IsNullOrWhiteSpace(other.Text) ? Text : $"{Enclose(Text)} and {Enclose(other.Text)}", values);
    }

    /// <summary>A filter such as <c>a) or (b</c> must not escape its parentheses, and with them the other filter.</summary>
    private static string Enclose(string text)
    {
        var lexer = new FilterLexer(text) { ExpectsOption = true };
        var depth = 0;
        for (var token = lexer.Next(); token.Kind != FilterTokenKind.End; token = lexer.Next())
        {
            depth += token switch
            {
                { Kind: FilterTokenKind.Symbol, Text: "(" } => 1,
                { Kind: FilterTokenKind.Symbol, Text: ")" } => -1,
                _ => 0,
            };
            if (depth < 0)
            {
                throw lexer.Error(token.Position, "expected an operator or the end", "')'");
            }
        }

        return depth == 0 ? $"({text})" : throw lexer.Error(text.Length, "expected ')'", "the end");
    }
}
