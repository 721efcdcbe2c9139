namespace MiniMilvus.Rag.Reading;

/// <summary>Tells lines that somebody ended from those that were wrapped: the next word would have found room on them.</summary>
internal static class DeliberateBreaks
{
    private const double Room = 0.9;
    private const double RoomBeforeLowerCase = 0.5;

    /// <summary>Where the text that begins at a line ends, at most at <paramref name="end"/>.</summary>
    /// <param name="width">How long lines usually get.</param>
    public static int FirstOf(string[] lines, int first, int end, int width)
    {
        var longest = lines[first..end].Max(l => l.TrimEnd().Length);
        for (var i = first + 1; i < end; i++)
        {
            var next = lines[i].Trim();
            var needed = lines[i - 1].TrimEnd().Length + 1 + next.Split(' ')[0].Length;
            if (!Lines.IsHyphenated(lines[i - 1].TrimEnd(), next)
                && needed < (char.IsLower(next[0]) ? RoomBeforeLowerCase * longest : Room * Math.Max(longest, width)))
            {
                return i;
            }
        }
        return end;
    }
}
