using System.Text;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>Lines of plain text as people type them: which belong together, and what their marks mean.</summary>
public sealed class WrittenLinesTests
{
    [Fact]
    public void A_line_that_had_room_for_the_next_word_was_ended_on_purpose() => Assert.Equal(
        [
            "08:50 Flight to Porto, arrives at 10:05, seats 31 and 32", "Metro to the river, then up the hill on foot",
            "Flat of Mrs Teixeira, Rua das Taipas 88, third floor, no lift, she has the keys", "1 lemon", "mint and butter for the top",
        ],
        Read("""
            08:50 Flight to Porto, arrives at 10:05, seats 31 and 32
                  Metro to the river, then up the hill on foot
                  Flat of Mrs Teixeira, Rua das Taipas 88, third floor, no lift, she has the keys

            1 lemon
            mint and butter for the top
            """));

    [Fact]
    public void Numbered_clauses_are_no_table() => Assert.Equal(
        [
            "Heading: 1 Asking for days off", "Enter your dates in the calendar and wait for the answer.",
            "Two people of a team can't be away together, except at Christmas.", "Heading: 2 Days that are left",
            "Up to five days go over into the next year, and lapse at the end of March.",
        ],
        Read("""
            1  Asking for days off
            1.1  Enter your dates in the calendar and wait for the answer.
            1.2  Two people of a team can't be away together, except at Christmas.

            2  Days that are left
            2.1  Up to five days go over into the next year, and lapse at the end of March.
            """).SelectMany(b => b.Split('/')).Select(b => b.Length > 4 && b[1] == '.' ? b[4..] : b));

    private static IEnumerable<string> Read(string text)
    {
        var document = DocumentReader.Read("a.txt", Encoding.UTF8.GetBytes(text));
        return document.Blocks.Select(b => (b.Kind == TextBlockKind.Heading ? "Heading: " : "")
            + document.CleanText.Substring(b.Start, b.Length).Replace('\n', '/'));
    }
}
