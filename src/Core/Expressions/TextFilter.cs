using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Expressions;

/// <summary>A question to the words of a text field, which is cut as the field says.</summary>
public abstract record TextFilter(FieldOperand Operand, string Text) : FilterExpression
{
    private const int QueryLengthMax = 1 << 20;
    private const int RunLengthMax = 1 << 16;

    private TextAnalyzer? _analyzer;

    private protected TextAnalyzer Analyzer => _analyzer ?? TextAnalyzer.Of(Operand.Field);

    public abstract TextQuery Compile();

    /// <summary>
    /// Throws Invalid for a text that is too long for a read to analyze. Tokenizers and stemmers cannot be cancelled, and some take
    /// quadratic time in a run without whitespace.
    /// </summary>
    public static string CheckQuery(string text)
    {
        foreach (var run in text.AsSpan().SplitAny(" \t\r\n"))
        {
            if (text.Length > QueryLengthMax || text.AsSpan(run).Length > RunLengthMax)
            {
                throw MiniMilvusException.Invalid($"text to analyze: expected at most {QueryLengthMax} characters, and {RunLengthMax} "
                    + $"without whitespace, found {text.Length} and {text.AsSpan(run).Length}");
            }
        }

        return text;
    }

    /// <summary>Gives each text condition its field's analyzer. Without this, only fields of analyzer version 1 compile.</summary>
    public static FilterExpression WithAnalyzers(FilterExpression filter, Func<FieldSchema, TextAnalyzer> analyzerOf) => filter switch
    {
        TextFilter text => text with { _analyzer = analyzerOf(text.Operand.Field) },
        NotFilter f => new NotFilter(WithAnalyzers(f.Inner, analyzerOf)),
        AndFilter f => new AndFilter([.. f.Parts.Select(p => WithAnalyzers(p, analyzerOf))]),
        OrFilter f => new OrFilter([.. f.Parts.Select(p => WithAnalyzers(p, analyzerOf))]),
        _ => filter,
    };

    /// <summary>The fields whose words a filter asks for.</summary>
    public static ImmutableArray<FieldId> FieldsOf(FilterExpression? filter) => filter switch
    {
        TextFilter text => [text.Operand.Field.Id],
        NotFilter f => FieldsOf(f.Inner),
        AndFilter f => [.. f.Parts.SelectMany(p => FieldsOf(p)).Distinct()],
        OrFilter f => [.. f.Parts.SelectMany(p => FieldsOf(p)).Distinct()],
        _ => [],
    };
}

/// <summary>text_match: whether a text has so many of the tokens of another.</summary>
public sealed record TextMatchFilter(FieldOperand Operand, string Text, int Minimum = 1) : TextFilter(Operand, Text)
{
    public const int MinimumMax = 1000;

    public override TextQuery Compile() => TextQuery.AnyOf(Analyzer, Text, Minimum);
}

/// <summary>phrase_match: whether a text has the tokens of another in their order, up to so many places apart.</summary>
public sealed record PhraseMatchFilter(FieldOperand Operand, string Text, long Slop) : TextFilter(Operand, Text)
{
    /// <summary>Matching one row costs its length times that of the phrase, and cannot be cancelled.</summary>
    internal const int PhraseLengthMax = 1 << 16;

    public override TextQuery Compile() => TextQuery.Phrase(Analyzer, Text, Slop);
}
