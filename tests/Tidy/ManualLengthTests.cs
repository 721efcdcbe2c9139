namespace MiniMilvus.Tidy;

/// <summary>
/// The manual stays short enough to read. Its parts are the sections of docs/README.md, and words are counted as by <c>wc -w</c>.
/// </summary>
public sealed class ManualLengthTests
{
    private const int GuideWordsMax = 15_000, WordsOutsideInternalsMax = 48_000;

    private static readonly string[] s_parts = Repository.Read("docs/README.md").Split("\n## ")[1..];

    private static readonly IReadOnlyList<string> s_pages = Repository.Files("docs", ".md");

    [Fact]
    public void Manual_has_four_parts() => Assert.Equal(["Guide", "Operating", "Reference", "Internals"], s_parts.Select(TitleOf));

    [Fact]
    public void Guide_is_within_its_word_limit() => AssertWordsAtMost(GuideWordsMax, PagesOf("Guide"));

    /// <summary>A page that Internals shares with another part counts, and so does one that no part lists.</summary>
    [Fact]
    public void Pages_outside_internals_are_within_their_word_limit()
    {
        var listed = s_parts.Select(TitleOf).Except(["Internals"]).SelectMany(PagesOf);
        AssertWordsAtMost(WordsOutsideInternalsMax, s_pages.Except(PagesOf("Internals")).Union(listed));
    }

    private static string TitleOf(string part) => part.Split('\n')[0].Trim();

    /// <summary>A link to the README of a folder stands for all pages of that folder.</summary>
    private static IEnumerable<string> PagesOf(string title)
    {
        var part = new Markdown(s_parts.Single(section => TitleOf(section) == title));
        var targets = part.Links.Select(link => $"docs/{link.Target.Split('#')[0]}").ToHashSet();
        return s_pages.Where(page => targets.Contains(page) || targets.Contains($"{page[..page.LastIndexOf('/')]}/README.md"));
    }

    private static void AssertWordsAtMost(int limit, IEnumerable<string> pages)
    {
        var counts = pages.Select(page => (Page: page, Words: WordsOf(page))).OrderByDescending(count => count.Words).ToList();
        Assert.NotEmpty(counts);
        var total = counts.Sum(count => count.Words);
        var list = string.Join("\n  ", counts.Select(count => $"{count.Words} {count.Page}"));
        Assert.True(total <= limit, $"Expected at most {limit} words, found {total}:\n  {list}");
    }

    private static int WordsOf(string page) =>
        Repository.Read(page).Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Length;
}
