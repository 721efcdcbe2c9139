using System.Globalization;
using System.Text.RegularExpressions;
using DocumentFormat.OpenXml;
using DocumentFormat.OpenXml.Packaging;
using ExcelNumberFormat;
using S = DocumentFormat.OpenXml.Spreadsheet;

namespace MiniMilvus.Rag.Reading;

/// <summary>Formats the cells of a workbook as Excel displays them. A formula yields its cached value and is never evaluated.</summary>
internal sealed partial class ExcelCells
{
    private readonly (string Plain, string InStruckCell)[] _sharedStrings;
    private readonly (NumberFormat? Format, bool IsBold, bool IsStruck)[] _styles;
    private readonly bool _isDate1904;

    public ExcelCells(WorkbookPart workbook)
    {
        _sharedStrings = [.. workbook.SharedStringTablePart?.SharedStringTable?.Elements<S.SharedStringItem>()
            .Select(item => (RichText(item, isCellStruck: false), RichText(item, isCellStruck: true))) ?? []];
        _isDate1904 = workbook.Workbook?.WorkbookProperties?.Date1904?.Value ?? false;
        var styles = workbook.WorkbookStylesPart?.Stylesheet;
        var custom = (styles?.NumberingFormats?.Elements<S.NumberingFormat>() ?? [])
            .ToLookup(f => f.NumberFormatId?.Value ?? 0, f => f.FormatCode?.Value);
        var fonts = styles?.Fonts?.Elements<S.Font>().ToList() ?? [];
        _styles = [.. (styles?.CellFormats?.Elements<S.CellFormat>() ?? []).Select(style => (
            Parse(custom[style.NumberFormatId?.Value ?? 0].FirstOrDefault() ?? BuiltInFormat(style.NumberFormatId?.Value ?? 0)),
            Has<S.Bold>(FontOf(style)), Has<S.Strike>(FontOf(style))))];
        StrikesConditionally = styles?.DifferentialFormats?.Descendants<S.Font>().Any(Has<S.Strike>) == true;

        S.Font? FontOf(S.CellFormat style) => fonts.ElementAtOrDefault((int)(style.FontId?.Value ?? 0));
    }

    /// <summary>Which cells a conditional format strikes depends on a formula.</summary>
    public bool StrikesConditionally { get; }

    public bool IsBold(S.Cell cell) => StyleOf(cell).IsBold;

    public string Text(S.Cell cell)
    {
        var (value, isStruck) = (cell.CellValue?.Text ?? "", StyleOf(cell).IsStruck);
        return cell.DataType?.InnerText switch
        {
            "inlineStr" when cell.InlineString is { } text => RichText(text, isStruck),
            _ when value.Length == 0 => "",
            "s" => _sharedStrings.ElementAtOrDefault(int.Parse(value, CultureInfo.InvariantCulture)) is { Plain: not null } shared
                ? isStruck ? shared.InStruckCell : shared.Plain
                : throw new UnreadableFileException($"damaged: cell {cell.CellReference} refers to a missing string"),
            _ when isStruck => "",
            "b" => value is "1" or "true" ? "TRUE" : "FALSE",
            "n" or null when double.TryParse(value, CultureInfo.InvariantCulture, out var number) => Format(number, StyleOf(cell).Format),
            "d" when StyleOf(cell).Format is { IsDateTimeFormat: true } format
                && DateTime.TryParse(value, CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind, out var date) =>
                format.Format(date, CultureInfo.InvariantCulture),
            _ => Unescape(value),
        };
    }

    // Excel displays at most 15 significant digits, which hides binary rounding errors.
    private string Format(double number, NumberFormat? format) =>
        format?.Format(number, CultureInfo.InvariantCulture, _isDate1904).Trim() ?? number.ToString("G15", CultureInfo.InvariantCulture);

    private (NumberFormat? Format, bool IsBold, bool IsStruck) StyleOf(S.Cell cell) =>
        _styles.ElementAtOrDefault((int)(cell.StyleIndex?.Value ?? 0));

    private static bool Has<T>(OpenXmlElement? font) where T : S.BooleanPropertyType =>
        font?.GetFirstChild<T>() is { } property && (property.Val?.Value ?? true);

    private static NumberFormat? Parse(string? code) =>
        code?.ToUpperInvariant() is not (null or "GENERAL") && new NumberFormat(code) is { IsValid: true } format ? format : null;

    /// <summary>ECMA-376 part 1, 18.8.30. Dates that depend on the viewer's locale become ISO dates, which are unambiguous.</summary>
    private static string? BuiltInFormat(uint id) => id switch
    {
        1 => "0",
        2 => "0.00",
        3 or 5 or 6 or 37 or 38 or 41 or 42 => "#,##0",
        4 or 7 or 8 or 39 or 40 or 43 or 44 => "#,##0.00",
        9 => "0%",
        10 => "0.00%",
        11 or 48 => "0.00E+00",
        12 => "# ?/?",
        13 => "# ??/??",
        14 or (>= 27 and <= 31) or 36 or (>= 50 and <= 58) => "yyyy-mm-dd",
        15 => "d-mmm-yy",
        16 => "d-mmm",
        17 => "mmm-yy",
        18 => "h:mm AM/PM",
        19 => "h:mm:ss AM/PM",
        20 or 32 or 34 => "h:mm",
        21 or 33 or 35 => "h:mm:ss",
        22 => "yyyy-mm-dd h:mm",
        45 or 47 => "mm:ss",
        46 => "[h]:mm:ss",
        _ => null,
    };

    // Phonetic runs repeat Japanese text in another script. A run's own font replaces that of its cell.
    private static string RichText(OpenXmlElement text, bool isCellStruck) => string.Concat(text.Descendants<S.Text>()
        .Where(t => t.Parent is not S.PhoneticRun && !(t.PreviousSibling() is S.RunProperties font ? Has<S.Strike>(font) : isCellStruck))
        .Select(t => t.PreviousSibling()?.GetFirstChild<S.VerticalTextAlignment>()?.Val?.InnerText == "superscript"
            ? TidyText.Superscript(Unescape(t.Text)) : Unescape(t.Text)));

    private static string Unescape(string text) =>
        Escape().Replace(text, m => $"{(char)int.Parse(m.Groups[1].ValueSpan, NumberStyles.HexNumber, CultureInfo.InvariantCulture)}");

    [GeneratedRegex("_x(00[0-9A-Fa-f]{2})_")]
    private static partial Regex Escape();
}
