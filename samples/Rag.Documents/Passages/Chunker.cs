using System.Collections.Immutable;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Passages;

/// <summary>
/// Splits a document into passages whose clean text fits the embedding model, which truncates its input at 256 tokens.
/// A passage never crosses a heading and never cuts a sentence, unless the sentence alone is longer than a passage.
/// </summary>
public static partial class Chunker
{
    public const int CharsMax = 560;
    public const int UnitsMax = 12;

    /// <param name="previous">The passages before an edit. Unchanged ones keep their boundaries, so an edit does not shift them.</param>
    public static ImmutableArray<Passage> Cut(string path, DocumentView document, IEnumerable<Passage>? previous = null)
    {
        var old = (previous ?? []).Where(p => p.Units.Length > 0).Select((p, i) => p with { Ordinal = i })
            .ToDictionary(p => p.Ordinal);
        var byFirstUnit = old.Values.ToLookup(p => p.CleanText.Substring(p.Units[0].Start, p.Units[0].Length));
        var (keptOrdinal, keptEnd) = (-1, 0);
        var passages = ImmutableArray.CreateBuilder<Passage>();
        var trail = new string?[7];
        trail[0] = NameOf(path);
        var units = new List<Unit>();
        var heading = Trail(trail);
        var start = 0;
        var nextBlock = 0;
        string?[]? visibleTrail = null;
        foreach (var (i, block) in document.Blocks.Index())
        {
            EndHiddenSection(block);
            if (block.Kind == TextBlockKind.Heading)
            {
                if (IsEmpty(document.Blocks, i))
                {
                    AddEmpty(block);
                    continue;
                }
                var text = document.CleanText.Substring(block.Start, block.Length).Replace('\n', ' ');
                if (HasText() || block.Start - start > CharsMax)
                {
                    Close(block.Start);
                }
                trail[block.Level] = text;
                Array.Clear(trail, block.Level + 1, 6 - block.Level);
                heading = Trail(trail);
                if (SaysSomething(text))
                {
                    Add(UnitOf(block));
                }
                continue;
            }
            foreach (var unit in Units(document.CleanText, block))
            {
                Add(unit);
            }
        }
        Close(document.CleanText.Length);
        var aligned = document.IsVerbatim || document.Text != document.CleanText
            ? SourceAlignment.Apply(document, passages, NameOf(path))
            : passages.ToImmutable();
        return [.. aligned.Select(p => p with
        {
            Warning = document.Warning, DetectedEncoding = document.DetectedEncoding, Columns = document.Columns,
        })];

        bool HasText() => units.Exists(u => u.Kind != TextBlockKind.Heading);

        // A hidden heading, such as that of a dialog, does not name the visible text after it.
        void EndHiddenSection(TextBlock block)
        {
            if (block is { IsHidden: true, Kind: TextBlockKind.Heading })
            {
                visibleTrail ??= [.. trail];
            }
            else if (!block.IsHidden && visibleTrail is not null)
            {
                Close(block.Start);
                trail = visibleTrail;
                heading = Trail(trail);
                visibleTrail = null;
            }
        }

        void Add(Unit unit)
        {
            if (unit.Start >= keptEnd)
            {
                Resynchronize(unit);
            }
            if (units.Count == UnitsMax || (units.Count > 0 && unit.Start + unit.Length - units[0].Start > CharsMax))
            {
                CloseBefore(unit);
            }
            units.Add(unit);
        }

        // Cuts before and after an unchanged passage. Where text repeats, the one that came next in the previous version wins.
        void Resynchronize(Unit unit)
        {
            var kept = old.TryGetValue(keptOrdinal + 1, out var next) && IsAt(unit, next)
                ? next
                : byFirstUnit[document.CleanText.Substring(unit.Start, unit.Length)]
                    .Where(p => IsAt(unit, p)).MaxBy(p => p.CleanText.Length);
            // A passage that ended the document has no trailing space. It stays open, so that appended lines fill it.
            if (units.Count > 0 && (kept is not null || keptEnd == unit.Start))
            {
                Close(unit.Start);
            }
            if (kept is not null)
            {
                (keptOrdinal, keptEnd) = (kept.Ordinal, unit.Start - kept.Units[0].Start + kept.CleanText.Length);
            }
        }

        bool IsAt(Unit first, Passage passage) => first.Start - passage.Units[0].Start is var at && at >= start
            && document.CleanText.AsSpan(at).StartsWith(passage.CleanText, StringComparison.Ordinal);

        // "Can I bring my dog?" stays with its answer.
        void CloseBefore(Unit unit)
        {
            var asked = units.FindLastIndex(u => u.StandsAlone || document.CleanText[u.Start + u.Length - 1] != '?') + 1;
            if (asked == 0 || asked == units.Count || unit.Start + unit.Length - units[asked].Start > CharsMax)
            {
                Close(unit.Start);
                return;
            }
            var questions = units[asked..];
            units.RemoveRange(asked, questions.Count);
            Close(questions[0].Start);
            units.AddRange(questions);
        }

        // The heading of an empty section is indexed as text, but still ends the previous section.
        void AddEmpty(TextBlock block)
        {
            Array.Clear(trail, block.Level, 7 - block.Level);
            if (HasText() && Trail(trail) != heading)
            {
                Close(block.Start);
            }
            heading = Trail(trail);
            Add(UnitOf(block) with { Kind = TextBlockKind.Paragraph });
        }

        void Close(int end)
        {
            var from = start;
            if (from == end)
            {
                return;
            }
            var firstBlock = nextBlock;
            while (nextBlock < document.Blocks.Length && document.Blocks[nextBlock].Start < end)
            {
                nextBlock++;
            }
            var blocks = document.Blocks[firstBlock..nextBlock];
            if (units.Count == 0)
            {
                // A passage of headings alone must be quotable too.
                units.AddRange(blocks.Take(UnitsMax).Select(UnitOf));
            }
            var ownUnits = units.Select(u => u with { Start = u.Start - from });
            passages.Add(new Passage(passages.Count, heading, from, document.CleanText[from..end], [.. ownUnits], blocks));
            units.Clear();
            start = end;
        }
    }

    /// <summary>
    /// "The deposit is 200 euros." may be set in bold, and "Pool closed until 3 May" or "Wifi password: sunflower" be a title:
    /// they are also answers.
    /// </summary>
    private static bool SaysSomething(string heading)
    {
        var text = Number().Replace(heading, "");
        return text.Length > 0 && text[^1] != '?'
            && (text.Contains(": ", StringComparison.Ordinal)
                || (text.Count(c => c == ' ') >= 3 && (text[^1] is '.' or '!' || text.AsSpan().ContainsAnyInRange('0', '9'))));
    }

    // A section number, but not a date or quantity such as "12. Mai", "24.12. geschlossen", "24 hours".
    [GeneratedRegex(
        @"^((§|Chapter|Kapitel)\s*\d+|\d{1,2}[.)]|\d{1,2}(\.\d{1,2})+)\s+(?!(Jan|Feb|Mär|Apr|Mai|Jun|Jul|Aug|Sep|Okt|Nov|Dez))")]
    private static partial Regex Number();

    private static bool IsEmpty(ImmutableArray<TextBlock> blocks, int at) =>
        at + 1 == blocks.Length || (blocks[at + 1].Kind == TextBlockKind.Heading && blocks[at + 1].Level <= blocks[at].Level);

    private static Unit UnitOf(TextBlock block) =>
        new(block.Start, block.Length, block.Kind, block.Page, block.Line) { IsHidden = block.IsHidden };

    private static IEnumerable<Unit> Units(string text, TextBlock block)
    {
        var ranges = block.Kind switch
        {
            TextBlockKind.TableRow => [(block.Start, block.Length)],
            TextBlockKind.Code => Lines(text, block),
            _ => Sentences.Split(text, block.Start, block.Length),
        };
        var (line, counted) = (block.Line, block.Start);
        foreach (var (start, length) in ranges.SelectMany(r => Shortened(text, r.Start, r.Length)))
        {
            (line, counted) = (line + text.AsSpan(counted, start - counted).Count('\n'), start);
            yield return UnitOf(block) with { Start = start, Length = length, Line = line };
        }
    }

    private static IEnumerable<(int Start, int Length)> Lines(string text, TextBlock block)
    {
        var (start, lastUnit) = (block.Start, (int?)null);
        foreach (var line in text.Substring(block.Start, block.Length).Split('\n'))
        {
            // A lone brace is not worth a vector, but a passage ends only at a unit, so a long run of such lines needs some.
            if (line.Any(char.IsLetterOrDigit) || start + line.Length - (lastUnit ?? block.Start) > CharsMax
                || (lastUnit is null && !string.IsNullOrWhiteSpace(line)))
            {
                lastUnit = start;
                yield return (start, Math.Max(1, line.Length));
            }
            start += line.Length + 1;
        }
    }

    private static IEnumerable<(int Start, int Length)> Shortened(string text, int start, int length)
    {
        while (length > CharsMax)
        {
            var cut = text.LastIndexOfAny([' ', '\n', ';', ','], start + CharsMax - 1, CharsMax / 2);
            var piece = cut < 0 ? CharsMax : cut + 1 - start;
            // Do not split a surrogate pair.
            piece -= char.IsHighSurrogate(text[start + piece - 1]) ? 1 : 0;
            yield return (start, piece);
            (start, length) = (start + piece, length - piece);
        }
        yield return (start, length);
    }

    private static string NameOf(string path) =>
        string.Join(' ', Path.GetFileNameWithoutExtension(path).Split([' ', '_', '-'], StringSplitOptions.RemoveEmptyEntries))
            is { Length: > 0 } name ? name : path;

    private static string Trail(string?[] trail) => string.Join(Passage.HeadingSeparator, trail.Where(t => !string.IsNullOrEmpty(t)));
}
