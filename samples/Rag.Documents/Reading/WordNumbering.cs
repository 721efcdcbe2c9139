using System.Globalization;
using DocumentFormat.OpenXml;
using DocumentFormat.OpenXml.Packaging;
using W = DocumentFormat.OpenXml.Wordprocessing;

namespace MiniMilvus.Rag.Reading;

/// <summary>Computes the automatic numbers of headings and list items, which Word displays but does not store (ECMA-376, 17.9).</summary>
internal static class WordNumbering
{
    private const int Levels = 9, BaseStylesMax = 16;

    /// <summary>Annotates each numbered paragraph with its label, as a string.</summary>
    public static void Annotate(MainDocumentPart part, W.Body body)
    {
        var numbering = part.NumberingDefinitionsPart?.Numbering ?? new();
        var lists = numbering.Elements<W.NumberingInstance>().ToLookup(n => n.NumberID?.InnerText);
        var definitions = numbering.Elements<W.AbstractNum>().ToLookup(a => a.AbstractNumberId?.InnerText);
        var styles = (part.StyleDefinitionsPart?.Styles ?? new()).Elements<W.Style>().ToLookup(s => s.StyleId?.Value);
        var (counters, started) = (new Dictionary<W.AbstractNum, int?[]>(), new HashSet<W.LevelOverride>());
        foreach (var paragraph in body.Descendants<W.Paragraph>().Where(p =>
            !p.Ancestors<AlternateContentFallback>().Any() && p.ParagraphProperties?.ParagraphMarkRunProperties?.Deleted is null))
        {
            var own = paragraph.ParagraphProperties;
            var settings = Inherited(own?.ParagraphStyleId?.Val?.Value, BaseStylesMax).Prepend(own?.NumberingProperties).ToList();
            var depth = settings.Select(s => Number(s?.NumberingLevelReference?.Val)).FirstOrDefault(n => n is >= 0 and < Levels) ?? 0;
            if (lists[settings.Find(s => s?.NumberingId != null)?.NumberingId?.Val?.InnerText].FirstOrDefault() is not { } list
                || definitions[list.AbstractNumId?.Val?.InnerText].FirstOrDefault() is not { } definition)
            {
                continue;
            }
            definition = definition.NumberingStyleLink?.Val?.Value is not { } link ? definition
                : numbering.Elements<W.AbstractNum>().FirstOrDefault(a => a.StyleLink?.Val?.Value == link, definition);
            // Lists with the same definition share their counters, and an override restarts a level once.
            var counts = counters[definition] = counters.GetValueOrDefault(definition) ?? new int?[Levels];
            var restart = Override(depth) is { } once && started.Add(once) ? Number(once.StartOverrideNumberingValue?.Val) : null;
            counts[depth] = restart ?? counts[depth] + 1;
            var label = Level(depth)?.NumberingFormat?.Val?.InnerText == "bullet" ? null : Level(depth)?.LevelText?.Val?.Value;
            for (var i = 0; i < Levels; i++)
            {
                counts[i] = i <= depth ? counts[i] ?? Number(Level(i)?.StartNumberingValue?.Val) ?? 0
                    : depth >= Number(Level(i)?.LevelRestart?.Val) ? counts[i] : null;
                var format = i < depth && Level(depth)?.IsLegalNumberingStyle != null ? null : Level(i)?.NumberingFormat?.Val?.InnerText;
                label = label?.Replace($"%{i + 1}", Format(counts[i] ?? 0, format), StringComparison.Ordinal);
            }
            paragraph.AddAnnotation(string.IsNullOrEmpty(label) ? "" : label + " ");

            W.LevelOverride? Override(int i) => list.Elements<W.LevelOverride>().FirstOrDefault(o => Number(o.LevelIndex) == i);

            W.Level? Level(int i) => Override(i)?.Level ?? definition.Elements<W.Level>().FirstOrDefault(l => Number(l.LevelIndex) == i);
        }

        IEnumerable<W.NumberingProperties?> Inherited(string? id, int left) => left > 0 && styles[id].FirstOrDefault() is { } style
            ? Inherited(style.BasedOn?.Val?.Value, left - 1).Prepend(style.StyleParagraphProperties?.NumberingProperties) : [];
    }

    private static int? Number(Int32Value? value) => value is { HasValue: true } ? value.Value : null;

    private static string Format(int number, string? format) => (format, number) switch
    {
        ("none", _) => "",
        ("upperLetter" or "upperRoman", _) => Format(number, "lower" + format[5..]).ToUpperInvariant(),
        ("lowerLetter", > 0 and < 400) => new string((char)('a' + ((number - 1) % 26)), (number + 25) / 26),
        ("lowerRoman", > 0 and < 400) => new string('c', number / 100)
            + ",x,xx,xxx,xl,l,lx,lxx,lxxx,xc".Split(',')[number / 10 % 10] + ",i,ii,iii,iv,v,vi,vii,viii,ix".Split(',')[number % 10],
        _ => number.ToString(format == "decimalZero" ? "00" : "0", CultureInfo.InvariantCulture),
    };
}
