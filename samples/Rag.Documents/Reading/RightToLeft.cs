using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>Converts Arabic and Hebrew from the visual order and glyph shapes of a PDF to the text that a user would type.</summary>
internal static partial class RightToLeft
{
    private const string Script = @"\u0590-\u065F\u066E-\u06EF\u06FA-\u08FF\uFB1D-\uFDFF\uFE70-\uFEFC";
    private const string OtherLetter = $@"[\p{{L}}-[{Script}]]";

    // The base letters of the presentation forms from U+FB50 and U+FE80 on. Normalization needs culture data, which is not loaded.
    private const string FormsA = "ٱٱٻٻٻٻپپپپڀڀڀڀٺٺٺٺٿٿٿٿٹٹٹٹڤڤڤڤڦڦڦڦڄڄڄڄڃڃڃڃچچچچڇڇڇڇڍڍڌڌڎڎڈڈژژڑڑککککگگگگڳڳڳڳڱڱڱڱںںڻڻڻڻۀۀہہہہھھھھےےۓۓ";
    private const string FormsB =
        "ءآآأأؤؤإإئئئئااببببةةتتتتثثثثججججححححخخخخددذذررززسسسسششششصصصصضضضضططططظظظظععععغغغغففففققققككككللللممممننننههههووىىيييي";

    public static bool Predominates(string text) => Letter().Count(text) * 2 > text.Count(char.IsLetter);

    /// <summary>The letters of a ligature are stored in logical order. This puts them in visual order, like the rest of the line.</summary>
    public static string Visual(string glyph) => !Letter().IsMatch(glyph) ? glyph : Reverse(string.Concat(glyph.Select(c => c switch
    {
        >= '\uFB50' and <= '\uFBB1' => $"{FormsA[c - 0xFB50]}",
        >= '\uFBFC' and <= '\uFBFF' => "\u06CC",
        >= '\uFE80' and <= '\uFEF4' => $"{FormsB[c - 0xFE80]}",
        >= '\uFEF5' and <= '\uFEFC' => "\u0644" + "\u0622\u0623\u0625\u0627"[(c - 0xFEF5) / 2],
        _ => $"{c}",
    })));

    public static bool IsMark(string glyph) =>
        glyph is [var c] && char.GetUnicodeCategory(c) == UnicodeCategory.NonSpacingMark && Letter().IsMatch(glyph);

    public static string Logical(string visual, bool isRightToLeftPage) => !Letter().IsMatch(visual) ? visual
        : isRightToLeftPage || Predominates(visual) ? Reorder(visual) : Phrase().Replace(visual, phrase => Reorder(phrase.Value));

    private static string Reorder(string visual)
    {
        var logical = Reverse(LeftToRight().Replace(ScriptChange().Replace(visual, " "), run => Reverse(run.Value)));
        // Some producers store a bracket as it looks, and others as it was typed.
        return MirroredBrackets().Replace(logical, bracket => bracket.Value == ")" ? "(" : ")");
    }

    private static string Reverse(string text) => string.Concat(text.EnumerateRunes().Reverse());

    [GeneratedRegex($"[{Script}]")]
    private static partial Regex Letter();

    [GeneratedRegex($"(?<=[{Script}])(?={OtherLetter})|(?<={OtherLetter})(?=[{Script}])")]
    private static partial Regex ScriptChange();

    [GeneratedRegex($@"[{Script}](\P{{L}}*[{Script}])*")]
    private static partial Regex Phrase();

    [GeneratedRegex($@"\d*{OtherLetter}([^{Script}]*({OtherLetter}|\d))?|\d+([-.,:/\u066B\u066C]\d+)*%?\p{{No}}*|\p{{No}}+")]
    private static partial Regex LeftToRight();

    [GeneratedRegex(@"(?<!\S)\)(?=\w)|(?<=\S)\((?!\w)")]
    private static partial Regex MirroredBrackets();
}
