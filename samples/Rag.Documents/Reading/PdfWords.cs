using System.Text.RegularExpressions;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;
using UglyToad.PdfPig.DocumentLayoutAnalysis;
using UglyToad.PdfPig.DocumentLayoutAnalysis.WordExtractor;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Groups the glyphs of a page into words. TeX writes no space characters, and shrinks the gaps of a tight line below the 0.2 em at which
/// PdfPig begins a new word, so PdfPig's words are split again at narrower gaps.
/// </summary>
internal static partial class PdfWords
{
    /// <summary>Wider than kerning and narrower than the tightest word space.</summary>
    private const double SpaceEmMin = 0.12;

    /// <summary>The words of each writing direction, in content order and rotated upright. Overprinted glyphs count once.</summary>
    public static IEnumerable<(int Angle, List<PdfCell> Words)> Of(List<Letter> letters, PdfStrikes strikes) => WithoutOverprints(letters)
        .GroupWhile((marks, _) => RightToLeft.IsMark(marks[^1].Value)) // in visual order, a vowel mark precedes its letter
        .Select((glyphs, i) => (Letter: glyphs[^1], Text: string.Concat(glyphs.Select(g => RightToLeft.Visual(g.Value))), Order: i))
        .GroupWhile((_, next) => WidthOf(next.Letter) == 0) // an accent has no direction of its own
        .GroupBy(cluster => AngleOf(cluster[0].Letter), (angle, clusters) => (angle, NearestNeighbourWordExtractor.Instance
            .GetWords([.. WithSuperscripts(
                EraseStruck([.. clusters.SelectMany(c => c).Select(l => Upright(l.Letter, l.Text, angle, l.Order))], angle, strikes))])
            .SelectMany(Split).Select(ToCell).Where(word => !word.Text.All(IsSpaceOrAccent)).OrderBy(word => word.Order).ToList()));

    // PdfPig's DuplicateOverlappingTextProcessor misses narrow letters such as "i".
    private static IEnumerable<Letter> WithoutOverprints(List<Letter> letters)
    {
        var strips = letters.Index().ToLookup(l => (l.Item.Value, (int)l.Item.Location.X / 4));
        return letters.Where((l, i) => !Enumerable.Range(((int)l.Location.X / 4) - 1, 3).Any(x => strips[(l.Value, x)].Any(other =>
            other.Index < i && Distances.Euclidean(l.Location, other.Item.Location) < Math.Min(0.6 * WidthOf(l), 0.15 * l.PointSize))));
    }

    /// <summary>A gap would look like that between two columns, so a word joiner holds the place until the text is cleaned.</summary>
    private static IEnumerable<Letter> EraseStruck(List<Letter> letters, int angle, PdfStrikes strikes)
    {
        var struck = strikes.Among(letters, angle);
        return letters.Select(l => struck.Contains(l) && !l.Value.All(IsSpaceOrAccent) ? Upright(l, "\u2060", 0, l.TextSequence) : l);
    }

    /// <summary>A superscript is smaller than the text that it directly follows, and above its baseline.</summary>
    private static IEnumerable<Letter> WithSuperscripts(IEnumerable<Letter> letters) => letters
        .GroupWhile((run, next) => next.PointSize < 0.9 * run[0].PointSize
            && (next.StartBaseLine.Y - run[0].StartBaseLine.Y) / run[0].PointSize is > 0.15 and < 0.7
            && Math.Abs(next.StartBaseLine.X - run[^1].EndBaseLine.X) < 0.3 * run[0].PointSize)
        .SelectMany(run => run.Select((l, i) => i == 0 ? l : Upright(l, TidyText.Superscript(l.Value), angle: 0, l.TextSequence)));

    private static bool IsSpaceOrAccent(char c) => char.IsWhiteSpace(c) || c is >= '\u0300' and <= '\u036F';

    private static double WidthOf(Letter letter) => Distances.Euclidean(letter.StartBaseLine, letter.EndBaseLine);

    // Rounded, because the text layer of a scan is slightly skewed.
    private static int AngleOf(Letter letter) =>
        (((int)Math.Round(Distances.Angle(letter.StartBaseLine, letter.EndBaseLine) / 15) * 15) + 360) % 360;

    private static Letter Upright(Letter letter, string text, int angle, int order)
    {
        var start = TransformationMatrix.GetRotationMatrix(-angle).Transform(letter.StartBaseLine);
        var (width, size) = (WidthOf(letter), Math.Max(1, letter.PointSize));
        var box = new PdfRectangle(start, start.Translate(Math.Max(width, 0.01), size));
        return new Letter(
            text, box, box, start, start.MoveX(width), width, letter.FontSize, letter.FontDetails,
            letter.RenderingMode, letter.StrokeColor, letter.FillColor, size, order);
    }

    private static List<List<Letter>> Split(Word word)
    {
        // PdfPig misplaces glyphs that overlap, such as Chinese brackets. A combining mark has no width and must follow its letter.
        var letters = word.Letters.All(l => l.Width > 0) ? [.. word.Letters.OrderBy(l => l.StartBaseLine.X)] : word.Letters;
        // A letter-spaced heading has a gap after every letter.
        var tracking = Math.Max(0, letters.Zip(letters.Skip(1), Gap).Order().ElementAtOrDefault((letters.Count - 1) / 3));
        return letters.GroupWhile((run, next) => Gap(run[^1], next) - tracking <= SpaceEmMin * next.PointSize);

        static double Gap(Letter a, Letter b) => a.Width > 0 && b.Width > 0 ? b.StartBaseLine.X - a.EndBaseLine.X : 0;
    }

    // An accent without width may be raised.
    private static PdfCell ToCell(List<Letter> word) => new(
        word.Min(l => l.BoundingBox.Left), word.Max(l => l.BoundingBox.Right), (word.Find(l => l.Width > 0) ?? word[0]).StartBaseLine.Y,
        string.Concat(word.Select(l => l.Value)), Words: 1, word[0].PointSize,
        word[0].FontDetails.IsBold || BoldFontName().IsMatch(word[0].FontName ?? ""), word.Min(l => l.TextSequence));

    // TeX's bold fonts, such as CMBX12 and NimbusRomNo9L-Medi, declare no weight.
    [GeneratedRegex(@"(?i:bold)|BX[A-Z]*\d+$|-Medi(Ital)?$")]
    private static partial Regex BoldFontName();
}
