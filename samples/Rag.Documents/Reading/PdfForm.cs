using UglyToad.PdfPig;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Tokens;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads the values of form fields and typed text boxes, which are annotations and not part of a page's content.</summary>
internal sealed class PdfForm(PdfDocument pdf, PdfLayers layers) : PdfObjectReader(pdf)
{
    private const int ParentsMax = 32;
    private const int HiddenFlag = 1 << 1, PasswordFlag = 1 << 13;

    /// <returns>"Label: value" for each filled field.</returns>
    public IEnumerable<string> Values(Page page, List<PdfLine> lines) =>
        Annotations(page)
            .Select(a => Text(Get(a, "Subtype")) switch
            {
                "Widget" => Field(a, lines),
                "FreeText" => Labeled(PrintedLabel(a, lines), Text(Get(a, "Contents"))),
                _ => null,
            }).OfType<string>().Distinct();

    public bool HasStrikeOut(Page page) => Annotations(page).Any(a => Text(Get(a, "Subtype")) == "StrikeOut");

    public bool IsDisplayed(DictionaryToken annotation) => !HasFlag(Get(annotation, "F"), HiddenFlag) && !layers.Hides(annotation);

    private IEnumerable<DictionaryToken> Annotations(Page page) =>
        Items(Get(page.Dictionary, "Annots")).OfType<DictionaryToken>().Where(IsDisplayed);

    private static bool HasFlag(IToken? flags, int flag) => flags is NumericToken number && (number.Long & flag) != 0;

    private static string? Labeled(string? label, string? value) =>
        string.IsNullOrWhiteSpace(value) ? null : string.IsNullOrWhiteSpace(label) ? value : $"{label.TrimEnd(':', ' ')}: {value}";

    private string? Field(DictionaryToken widget, List<PdfLine> lines)
    {
        var isButton = Text(Inherited(widget, "FT")) == "Btn";
        var options = Items(Inherited(widget, "Opt")).Select(option => Items(option).Select(Text).ToList()).ToList();
        var values = Items(Inherited(widget, "V")).Select(Text).OfType<string>().Select(Displayed);
        // The text to the left of a check box often belongs to the previous box.
        var label = Text(Inherited(widget, "TU")) ?? (isButton ? null : PrintedLabel(widget, lines)) ?? Text(Inherited(widget, "T"));
        return HasFlag(Inherited(widget, "Ff"), PasswordFlag) ? null : Labeled(label, string.Join(", ", values));

        // A list stores the first item of an (export value, text) pair, and a button may store an index.
        string Displayed(string value) => isButton && value == "Off" ? "not selected"
            : (isButton && int.TryParse(value, out var i) ? options.ElementAtOrDefault(i) : options.Find(o => o.FirstOrDefault() == value))
                ?.LastOrDefault() ?? value;
    }

    /// <summary>The nearest text to the left of an annotation, if it ends with a colon.</summary>
    private string? PrintedLabel(DictionaryToken annotation, List<PdfLine> lines) =>
        Items(Get(annotation, "Rect")).OfType<NumericToken>().Select(n => n.Double).ToList() is [var left, var bottom, _, var top]
        && lines.SelectMany(l => l.Cells).Where(c => c.Baseline >= bottom && c.Baseline < top && c.Left >= 0 && c.Left < left)
            .MaxBy(c => c.Left)?.Text.TrimEnd('_', '.', ' ') is [.., ':'] label ? label : null;

    private IToken? Inherited(DictionaryToken field, string key, int parentsMax = ParentsMax) =>
        Get(field, key) ?? (parentsMax > 0 && Get(field, "Parent") is DictionaryToken up ? Inherited(up, key, parentsMax - 1) : null);
}
