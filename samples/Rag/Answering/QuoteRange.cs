using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>A sentence with the neighbors needed to understand it: "It costs 5 euros" is quoted with the preceding sentence.</summary>
/// <param name="Best">The unit that was found, between <paramref name="First"/> and <paramref name="Last"/>.</param>
internal sealed partial record QuoteRange(StoredPassage Passage, int First, int Best, int Last)
{
    // A sentence shorter than this needs its neighbor. UTF-8 bytes measure Chinese and English sentences about equally.
    private const int NeedsBeforeBytes = 40;
    private const int NeedsAfterBytes = 70;

    /// <summary>The number of sentences quoted after a title.</summary>
    private const int BelowTitleMax = 2;

    private ImmutableArray<Unit> Units => Passage.Passage.Units;

    private int Start => Units[First].Start;

    private int Length => Units[Last].Start + Units[Last].Length - Start;

    public string Text => Passage.Passage.CleanText.Substring(Start, Length).Replace('\n', ' ');

    public bool IsHidden => Units[First..(Last + 1)].Any(unit => unit.IsHidden);

    public static QuoteRange Around(Candidate candidate)
    {
        var passage = candidate.Passage.Passage;
        var (first, last) = (candidate.Unit, candidate.Unit);
        var text = English(last);
        var isTitle = candidate.IsEcho || passage.Units[last].Kind == TextBlockKind.Heading;
        // A question in an FAQ needs its own answer, not the preceding one.
        var asks = Asks(last);
        if (!asks && IsProse(first - 1) && (Bytes(first) < NeedsBeforeBytes || RefersBack().IsMatch(text)))
        {
            first--;
        }
        if (IsProse(last + 1) && (asks || (Bytes(last) < NeedsAfterBytes && !Asks(last + 1)) || text.EndsWith(':')
            || RefersBack().IsMatch(English(last + 1))))
        {
            last++;
            // After "Can I send it back? Of course.", the next sentence says how.
            last += asks && Bytes(last) < NeedsBeforeBytes && IsProse(last + 1) && !Asks(last + 1) ? 1 : 0;
        }
        while (isTitle && !asks && last - candidate.Unit < BelowTitleMax && IsProse(last + 1) && !IsOtherItem(last, last + 1)
            && !Asks(last + 1))
        {
            last++;
        }
        // An answer is quoted from its start, which may be the "No." that the rest explains.
        var isAnswer = passage.Questions().Count > 0;
        if (isAnswer)
        {
            first = Math.Min(candidate.Unit, passage.FirstTextUnit());
            while (last - first < BelowTitleMax && IsProse(last + 1) && !Asks(last + 1))
            {
                last++;
            }
        }
        // The question is about a whole list if its title or introduction was found, or an item only through the words above it.
        var isAboutList = IsItem(candidate.Unit) && candidate.Signals is { SentenceWords: 0, ContextWords: > 0 };
        while (isAboutList && IsItem(first) && (IsItem(first - 1) || Introduces(first - 1)))
        {
            first--;
        }
        var takesItems = isAboutList || isAnswer || (isTitle && !IsItem(candidate.Unit))
            || Introduces(last) || Introduces(candidate.Unit);
        while (takesItems && IsItem(last + 1))
        {
            last++;
        }
        return new QuoteRange(candidate.Passage, first, candidate.Unit, last).WithoutMixing(needsNext: asks || candidate.IsEcho);

        bool IsItem(int unit) => passage.Units.ElementAtOrDefault(unit).Kind == TextBlockKind.ListItem;

        bool Introduces(int unit) => unit >= 0 && passage.TextOf(passage.Units[unit]) is [.., ':' or '：'];

        string English(int unit) => GermanGlossary.ToEnglish(passage.TextOf(passage.Units[unit]));

        int Bytes(int unit) => Encoding.UTF8.GetByteCount(passage.TextOf(passage.Units[unit]));

        bool Asks(int unit) => passage.TextOf(passage.Units[unit]) is [.., '?' or '？'];

        bool IsProse(int unit) =>
            unit >= 0 && unit < passage.Units.Length && !passage.Units[unit].StandsAlone && !passage.Units[candidate.Unit].StandsAlone;

        bool IsOtherItem(int above, int below) =>
            below < passage.Units.Length && passage.Units[above].Kind == TextBlockKind.ListItem
            && passage.Blocks.Any(b => b.Kind == TextBlockKind.ListItem && b.Start == passage.CleanStart + passage.Units[below].Start);
    }

    /// <summary>Ends the range where visible and hidden text meet.</summary>
    /// <param name="needsNext">The best unit is a question or a title. It keeps its answer, which a click may reveal.</param>
    private QuoteRange WithoutMixing(bool needsNext)
    {
        var first = Best;
        while (first > First && Units[first - 1].IsHidden == Units[first].IsHidden)
        {
            first--;
        }
        var last = needsNext ? Math.Min(Best + 1, Last) : Best;
        while (last < Last && Units[last + 1].IsHidden == Units[last].IsHidden)
        {
            last++;
        }
        return this with { First = first, Last = last };
    }

    public bool Contains(Candidate candidate) =>
        candidate.Passage.Id == Passage.Id && candidate.Unit >= First && candidate.Unit <= Last;

    public bool Overlaps(QuoteRange other) => other.Passage.Id == Passage.Id && other.First <= Last && other.Last >= First;

    /// <summary>Merges overlapping ranges, so that no sentence is quoted twice.</summary>
    public QuoteRange With(QuoteRange other) => this with { First = Math.Min(First, other.First), Last = Math.Max(Last, other.Last) };

    public Quote ToQuote(int number) => new(
        number, Passage.Source, Passage.Path, Passage.Passage.Heading, PlaceOf(Units[Best]),
        Passage.Passage.CleanStart + Start, Length, Text)
    {
        Items = [.. Passage.Passage.Blocks.Where(b => b.Kind == TextBlockKind.ListItem)
            .Select(b => b.Start - Passage.Passage.CleanStart - Start).Where(at => at >= 0 && at < Length)],
        IsHidden = IsHidden,
    };

    private static string PlaceOf(Unit unit) => unit switch
    {
        { Page: { } page } => string.Create(CultureInfo.InvariantCulture, $"page {page}"),
        { Line: { } row, Kind: TextBlockKind.TableRow } => string.Create(CultureInfo.InvariantCulture, $"row {row}"),
        { Line: { } line } => string.Create(CultureInfo.InvariantCulture, $"line {line}"),
        _ => "",
    };

    [GeneratedRegex(
        @"^(it|they|he|she|this|that|these|those|then|there|if not|otherwise|but|and|so|after that|before that|for this|in this case"
        + @"|both|one|the (first|second|other)|you|afterwards|later|also|them|its|their|his|her|yes|no)\b",
        RegexOptions.IgnoreCase)]
    private static partial Regex RefersBack();
}
