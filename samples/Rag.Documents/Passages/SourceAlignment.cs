using System.Buffers;
using System.Collections.Immutable;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Passages;

/// <summary>
/// Gives each passage of the clean text its slice of the source text. Readers record an anchor at the start of each block; a boundary
/// between two anchors is located by matching the text around it. The slices partition the source, so an imprecise boundary moves text
/// to a neighboring passage but cannot lose it.
/// </summary>
internal static partial class SourceAlignment
{
    /// <summary>The rest of a longer slice, such as a script or an inline image, goes into passages without clean text.</summary>
    public const int SliceCharsMax = 4_000;

    private const int PhraseCharsMax = 48;
    private const int SearchCharsMax = 256 * 1024;

    private static readonly SearchValues<char> WordSeparators = SearchValues.Create(" \t,;>\"");

    public static ImmutableArray<Passage> Apply(DocumentView document, IReadOnlyList<Passage> clean, string title)
    {
        var (text, starts) = (document.Text, Boundaries(document, clean));
        var passages = ImmutableArray.CreateBuilder<Passage>();
        var (at, line) = (0, 1);
        AddMarkup(starts[0], title, cleanStart: 0);
        foreach (var (i, passage) in clean.Index())
        {
            Add(passage, starts[i + 1]);
            AddMarkup(starts[i + 1], passage.Heading, passage.Start + passage.Text.Length);
        }
        AddMarkup(text.Length, title, document.CleanText.Length);
        return passages.ToImmutable();

        void AddMarkup(int end, string heading, int cleanStart)
        {
            while (at < end)
            {
                Add(new Passage(0, heading, cleanStart, "", [], []), end);
            }
        }

        void Add(Passage passage, int end)
        {
            var slice = text[at..(end - at > SliceCharsMax ? BreakBefore(text, at + SliceCharsMax, at + (SliceCharsMax / 2)) : end)];
            if (end - at > SliceCharsMax && passage.Text.Length > 0 && InlineData().Match(slice) is { Success: true } data)
            {
                slice = slice[..(data.Index + data.Length)];
            }
            passages.Add(passage with
            {
                Ordinal = passages.Count, Start = at, Text = slice, CleanStart = passage.Start, CleanText = passage.Text,
                Line = document.IsVerbatim ? line : null,
            });
            (at, line) = (at + slice.Length, line + slice.AsSpan().Count('\n'));
        }
    }

    /// <returns>The source offset of each passage, followed by the end of the last one.</returns>
    private static int[] Boundaries(DocumentView document, IReadOnlyList<Passage> clean)
    {
        Anchor[] anchors = [.. document.Anchors, new(document.CleanText.Length, document.Text.Length)];
        var (starts, known, next) = (new int[clean.Count + 1], new Anchor(0, 0), 0);
        foreach (var (i, passage) in clean.Index())
        {
            while (anchors[next].Clean <= passage.Start)
            {
                known = anchors[next++];
            }
            known = known.Clean == passage.Start ? known : new(passage.Start, Locate(document, passage.Start, known, anchors[next]));
            starts[i] = i == 0 && known.Source <= Chunker.CharsMax ? 0
                : IncludeMarkup(document.Text, known.Source, previous: i == 0 ? 0 : starts[i - 1]);
        }
        starts[^1] = anchors.First(a => a.Clean == document.CleanText.Length).Source;
        return starts;
    }

    private static int Locate(DocumentView document, int clean, Anchor before, Anchor after)
    {
        var distance = clean - before.Clean;
        var interpolated = before.Source + (int)((long)distance * (after.Source - before.Source) / (after.Clean - before.Clean));
        var skipped = Skip(document.Text.AsSpan(before.Source..after.Source), document.CleanText.AsSpan(before.Clean, distance));
        var from = before.Source + skipped
            ?? BreakBefore(document.Text, interpolated, Math.Max(before.Source, interpolated - PhraseCharsMax));
        // The rest of the clean text needs its share of the source, which rules out a later occurrence of the same words.
        var slack = Math.Clamp(after.Source - from - (after.Clean - clean), 0, SliceCharsMax);
        var window = document.Text.AsSpan(from, Math.Min(after.Source - from, slack + PhraseCharsMax));
        for (var length = Math.Min(PhraseCharsMax, after.Clean - clean); length > 1; length /= 2)
        {
            if (window.IndexOf(document.CleanText.AsSpan(clean, length)) is >= 0 and var found)
            {
                return from + found;
            }
        }
        return from;
    }

    /// <summary>
    /// The length of the shortest prefix of the source that contains the letters and digits of the clean text in order. Null if there is
    /// none, as in a table row, to which cleaning adds the column names.
    /// </summary>
    private static int? Skip(ReadOnlySpan<char> source, ReadOnlySpan<char> clean)
    {
        var at = 0;
        foreach (var c in clean)
        {
            var found = char.IsLetterOrDigit(c) ? source[at..Math.Min(source.Length, at + SearchCharsMax)].IndexOf(c) : -1;
            // Other letters may be written as entities or with combining marks.
            if (found < 0 && char.IsAsciiLetterOrDigit(c))
            {
                return null;
            }
            at += found + 1;
        }
        return at < clean.Length / 2 ? null : at;
    }

    /// <summary>Moves a boundary back, so that opening markup stays with its text and a comment stays with its marker.</summary>
    private static int IncludeMarkup(string text, int at, int previous)
    {
        var from = Math.Max(previous, at - Chunker.CharsMax);
        var before = text.AsSpan(from, at - from);
        if (before.LastIndexOfAny('\r', '\n') is >= 0 and var lineEnd
            && before[(lineEnd + 1)..].TrimStart() is [] or ['#' or '/' or '\'', ..] or ['-', '-', ..] or ['*', ' ', ..] or ['>', ' '])
        {
            return from + lineEnd + 1;
        }
        return before.TrimEnd("*_`[=").Length is > 0 and var length ? from + length : at;
    }

    /// <summary>The last line start, or else word start, in a range. It never splits a surrogate pair.</summary>
    private static int BreakBefore(string text, int at, int min)
    {
        var range = text.AsSpan(min, at - min);
        var last = range.LastIndexOf('\n') is >= 0 and var lineEnd ? lineEnd : range.LastIndexOfAny(WordSeparators);
        return last >= 0 ? min + last + 1 : at < text.Length && char.IsLowSurrogate(text[at]) ? at - 1 : at;
    }

    [GeneratedRegex(";base64,(?=[A-Za-z0-9+/]{200})")]
    private static partial Regex InlineData();
}
