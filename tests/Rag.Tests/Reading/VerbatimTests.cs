using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class VerbatimTests
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly string[] Fragments =
    [
        "\n", "\n\n", "\r\n", "\r", "\f", "\t", " ", "\u2028", "\e[31m", "---\n", "key: [a, b\n", "# Title\n", "// x = 1\n", "/* ", "```\n",
        "<!-- note -->", "[label](https://example.org/a)", "~~old~~", "**Bold.** ", "A short sentence. ", "a,b;\"c\n", "| a | b |\n|-|-|\n",
        "<p>x &amp; y", "<script>", "<table><tr><td>1<td>2", "😀", "e\u0301\uFB01", "> ", "- item\n", "see %PDF-1.4", "word", "句子。",
    ];

    [Theory]
    [InlineData("a.md")]
    [InlineData("a.txt")]
    [InlineData("a.py")]
    [InlineData("a.cs")]
    [InlineData("a.csv")]
    [InlineData("a.html")]
    [InlineData("a.unheard-of")]
    public void Stored_passages_of_random_text_concatenate_to_the_file(string name)
    {
        for (var seed = 0; seed < 40; seed++)
        {
            var random = new Random(seed);
            var fragments = random.GetItems(Fragments, 60).SelectMany(f => Enumerable.Repeat(f, random.Next(30) == 0 ? 150 : 1));
            AssertVerbatim(name, string.Concat(fragments));
        }
    }

    [Theory]
    [InlineData("# Only a heading", "", "")]
    [InlineData("<!-- only a comment -->", "", "")]
    [InlineData("---\nrating: 7\n---", "", "")]
    [InlineData("", "\n", "Text")]
    [InlineData("```\na", "\n", "b\n```")]
    [InlineData("```\na", " ", "b\n```")]
    [InlineData("x", "😀", "")]
    [InlineData("<!--x", "😀", "-->")]
    [InlineData("![](data:image/png;base64,", "A", ") Text.")]
    [InlineData("", ">", " nested")]
    public void Extreme_notes_are_complete_and_fit_their_columns(string start, string repeated, string end) =>
        AssertVerbatim("a.md", start + string.Concat(Enumerable.Repeat(repeated, 70_000)) + end);

    [Theory]
    [InlineData("a.md", "", "**Item** w# is [here](https://example.org/a/long/target). ")]
    [InlineData("a.md", "| Name | Size |\r\n|-|-|\r\n", "| w# | 5 |\r\n")]
    [InlineData("a.txt", "", "Item w# is on a line that was\r\nwrapped. ")]
    [InlineData("a.csv", "sep=;\r\nName;Note\r\n", "w#;\"two\r\nlines\"\r\n\r\n")]
    [InlineData("a.html", "<style>p { }</style>", "<p class=\"a\">\r\n<b>w#</b> &auml;</p>\r\n")]
    [InlineData("a.html", "<table><tr><th>Name<th>Size", "<tr><td>w#<td>5")]
    [InlineData("a.xhtml", "<title/>", "<p>Item w#</p><a id=\"x\"/>\n")]
    [InlineData("a.py", "", "w# = 1\r\n\f\r\n")]
    public void Text_and_clean_text_of_a_passage_cover_the_same_items(string name, string header, string item)
    {
        var numbers = Enumerable.Range(100, 100).Select(i => $"w{i}").ToList();
        var passages = Cut(name, header + string.Concat(numbers.Select(n => item.Replace("w#", n, StringComparison.Ordinal))));
        Assert.True(passages.Length > 1);
        Assert.All(passages, p => Assert.Equal(numbers.Where(p.CleanText.Contains), numbers.Where(p.Text.Contains)));
    }

    [Fact]
    public void Passage_does_not_start_behind_a_comment_marker() => Assert.All(
        Cut("a.py", string.Concat(Enumerable.Repeat("# One. Two. Three. Four. Five.\n", 30))),
        p => Assert.StartsWith("# One.", p.Text, StringComparison.Ordinal));

    [Fact]
    public void Keywords_include_link_targets_comments_and_column_names()
    {
        var note = Cut("a.md", "See [this](quillfeather) <!-- zorbal -->").Single();
        Assert.Equal(("See this", "See this\nquillfeather !-- zorbal --"), (note.CleanText, note.KeywordText()));
        var table = Cut("a.csv", "Name;Price\n" + string.Concat(Enumerable.Range(0, 30).Select(i => $"n{i};{i}\n")));
        Assert.Contains("Price", table[^1].KeywordText(), StringComparison.Ordinal);
    }

    [Fact]
    public void Passage_without_clean_text_has_terms_and_needs_no_embedding()
    {
        using var model = new WordsEmbedder(8);
        var row = new PassageEmbedder(model.As("words")).Reuse("a.min.js", Cut("a.min.js", "var kiwi=1"), []).Single();
        Assert.Contains("kiwi", row.Terms, StringComparison.Ordinal);
        Assert.True(row.HasVector);
    }

    [Fact]
    public void Rows_of_earlier_versions_are_read_as_clean_text()
    {
        var passage = PassageLayout.Decode("[[1,40,5,2,0,7]]", new Passage(1, "", 40, "Title", [], []));
        Assert.Equal(("Title", 40, null), (passage.CleanText, passage.CleanStart, passage.Line));
        Assert.Equal(new TextBlock(TextBlockKind.Heading, 40, 5, 2, null, 7), passage.Blocks.Single());
    }

    [Theory]
    [InlineData("tags: [a, \"b c\"]\r\nalso:\r\n- d\r\n- e: f", "tags=a|b c; also=d; also.e=f")]
    [InlineData("# comment\nbook:\n  year: 1965\n  by: \"[[Ada]]\"\nempty:\nnone: []", "book.year=1965; book.by=[[Ada]]; empty=; none=")]
    [InlineData("a: &x {k: 1}\nb:\n  <<: *x\nc: >\n  two\n  lines", "a.k=1; b.k=1; c=two lines")]
    [InlineData("title: Dune: Part Two\nday: {{date}}\nopen: [a\nrating: 7", "title=Dune: Part Two; day={{date}}; open=[a; rating=7")]
    [InlineData("a: 1\na: 2\nloop: &l [*l]", "a=1|2; loop=&l [*l]")]
    [InlineData("Just a sentence.", "")]
    public void Front_matter_is_parsed_even_if_some_of_it_is_invalid(string yaml, string expected)
    {
        var document = Read("a.md", $"---\n{yaml}\n---\n");
        Assert.Equal(expected, string.Join("; ", document.Properties.Select(p => $"{p.Key}={string.Join('|', p.Value)}")));
        Assert.NotEmpty(document.CleanText);
    }

    [Fact]
    public void Notebook_has_its_cells_and_text_output()
    {
        var passage = Cut("a.ipynb", """
            {"cells": [{"cell_type": "markdown", "source": ["# Gr\u00fcn\n", "See [x](y)."]},
              {"cell_type": "code", "source": "# a = 1\nrun()", "outputs": [{"text": ["42\n"]}, {"data": {"image/png": "AAAA"}}]}]}
            """).Single();
        Assert.Equal(
            "# Grün\nSee [x](y).\n\n```\n# a = 1\nrun()\n```\n\n```output\n42\n```\n\n```output\n[image/png omitted]\n```", passage.Text);
        Assert.Equal(("a › Grün", null), (passage.Heading, passage.Line));
        AssertVerbatim("conflict.ipynb", "{\"cells\": [\n=======\n");
    }

    private static void AssertVerbatim(string name, string text)
    {
        var document = Read(name, text);
        var (joined, clean, line) = (new StringBuilder(), new StringBuilder(), 1);
        foreach (var (i, cut) in Chunker.Cut(name, document).Index())
        {
            var layout = PassageLayout.Encode(cut);
            var stored = PassageLayout.Decode(layout, new Passage(cut.Ordinal, "", cut.Start, cut.Text, [], []));
            Assert.Equal((i, joined.Length, clean.Length, line), (stored.Ordinal, stored.Start, stored.CleanStart, stored.Line));
            Assert.InRange(StrictUtf8.GetByteCount(stored.Text + layout), 1, PassageSchema.TextBytesMax);
            joined.Append(stored.Text);
            clean.Append(stored.CleanText);
            line += stored.Text.Count(c => c == '\n');
        }
        Assert.Equal(text, joined.ToString());
        Assert.Equal(document.CleanText, clean.ToString());
    }

    private static DocumentView Read(string name, string text) => DocumentReader.Read(name, Encoding.UTF8.GetBytes(text));

    private static ImmutableArray<Passage> Cut(string name, string text) => Chunker.Cut(name, Read(name, text));
}
