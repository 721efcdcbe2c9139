using DocumentFormat.OpenXml;
using D = DocumentFormat.OpenXml.Drawing.Wordprocessing;
using M = DocumentFormat.OpenXml.Math;
using W = DocumentFormat.OpenXml.Wordprocessing;

namespace MiniMilvus.Rag.Reading;

/// <summary>The current text of a Word paragraph, without deleted, struck or hidden runs. Equations are linearized: (a+b)/2.</summary>
internal static class WordText
{
    public static string Of(W.Paragraph paragraph) => IsCurrent(paragraph) ? paragraph.Annotation<string>() + Children(paragraph) : "";

    public static bool IsCurrent(OpenXmlElement element) => !element.Ancestors().Any(IsRemoved);

    /// <summary>Copies to each run the properties that affect its text from its character and paragraph styles.</summary>
    public static void ApplyStyles(W.Styles? styles, IEnumerable<OpenXmlElement> parts)
    {
        const int basesMax = 32;
        var byId = (styles?.Elements<W.Style>() ?? []).ToLookup(style => style.StyleId?.Value ?? "");
        var inherited = byId.SelectMany(style => PropertiesOf(style.Key, basesMax), (style, property) => (style.Key, property))
            .ToLookup(p => p.Key, p => p.property);
        foreach (var run in inherited.Count == 0 ? [] : parts.SelectMany(part => part.Descendants<W.Run>()).ToList())
        {
            var paragraphStyle = run.Ancestors<W.Paragraph>().FirstOrDefault()?.ParagraphProperties?.ParagraphStyleId?.Val?.Value;
            foreach (var property in inherited[run.RunProperties?.RunStyle?.Val?.Value ?? ""].Concat(inherited[paragraphStyle ?? ""])
                .Where(property => run.RunProperties?.Any(own => own.GetType() == property.GetType()) != true))
            {
                (run.RunProperties ??= new()).AppendChild(property.CloneNode(deep: false));
            }
        }

        IEnumerable<OpenXmlElement> PropertiesOf(string? id, int bases) => id is null || bases < 0 ? [] : byId[id].Take(1).SelectMany(s =>
            (s.StyleRunProperties?.Where(p => p is W.Vanish or W.Strike or W.DoubleStrike or W.VerticalTextAlignment) ?? [])
            .Concat(PropertiesOf(s.BasedOn?.Val?.Value, bases - 1)));
    }

    private static bool IsRemoved(OpenXmlElement element) =>
        element is W.DeletedRun or W.MoveFromRun || (element as W.TableRow)?.TableRowProperties?.GetFirstChild<W.Deleted>() is not null
        || (element is D.Anchor or D.Inline && element.GetFirstChild<D.DocProperties>()?.Hidden?.Value == true)
        || (element is W.Run or M.Run && element.GetFirstChild<W.RunProperties>()?.Any(IsHiding) == true);

    private static bool IsHiding(OpenXmlElement property) =>
        property is W.Vanish or W.Strike or W.DoubleStrike && ((W.OnOffType)property).Val?.Value != false;

    private static string Children(OpenXmlElement? element) => string.Concat(element?.Select(Text) ?? []);

    private static string Text(OpenXmlElement element) => element switch
    {
        W.TextBoxContent or W.ParagraphProperties => "",
        _ when IsRemoved(element) => "",
        W.Text or M.Text => element.InnerText,
        W.TabChar or W.PositionalTab or W.CarriageReturn or W.Break => " ",
        W.NoBreakHyphen => "-",
        W.SymbolChar => "\uFFFD", // The code depends on the font, but dropping it would turn 5 µg into 5 g.
        W.Run run when run.RunProperties?.GetFirstChild<W.VerticalTextAlignment>()?.Val?.InnerText == "superscript" =>
            TidyText.Superscript(Children(run)),
        M.Fraction fraction => $" {Operand(fraction.Numerator)}/{Operand(fraction.Denominator)} ",
        M.SuperArgument or M.SubArgument or M.Limit when Operand(element) is { Length: > 0 } script =>
            (element is M.SuperArgument ? "^" : "_") + script + " ",
        M.Radical radical => $"{TidyText.Superscript(Children(radical.Degree))}√{Operand(radical.Base)}",
        M.Nary nary => (nary.NaryProperties?.AccentChar?.Val?.Value ?? "∫") + Children(nary),
        M.Delimiter { DelimiterProperties: var marks } => (marks?.BeginChar?.Val?.Value ?? "(")
            + string.Join(marks?.SeparatorChar?.Val?.Value ?? "|", element.Elements<M.Base>().Select(Children))
            + (marks?.EndChar?.Val?.Value ?? ")"),
        M.Base { Parent: M.Nary or M.MatrixRow or M.EquationArray or M.MathFunction } => " " + Children(element),
        _ => Children(element),
    };

    private static string Operand(OpenXmlElement? element) =>
        Children(element) is var text && text.All(char.IsLetterOrDigit) ? text : $"({text})";
}
