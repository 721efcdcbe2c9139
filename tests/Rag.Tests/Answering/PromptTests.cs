using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests.Answering;

public sealed class PromptTests
{
    [Theory, InlineData(null, null, ")"), InlineData(37, 37, "), page 37"), InlineData(37, 38, "), pages 37 to 38")]
    public void Passage_has_its_pages(int? first, int? last, string place)
    {
        var passage = CarryOver.Note("Five years.");
        passage = passage with { Units = [passage.Units[0] with { Page = first }, passage.Units[0] with { Page = last }] };
        var prompt = new Prompt("Where?", [], [], 4_096);
        prompt.Add([new StoredPassage("1#000000", "s", "manual.pdf", passage, 1)], Sample.None, Sample.None);
        Assert.Contains($"{place}\nFive years.", TextOf(prompt), StringComparison.Ordinal);
    }

    [Fact]
    public void Hidden_sentence_is_labelled()
    {
        var passage = CarryOver.Note("It was four. It is nine.");
        passage = passage with { Units = [passage.Units[0] with { IsHidden = true }, passage.Units[1]] };
        var prompt = new Prompt("How much?", [], [], 4_096);
        prompt.Add([new StoredPassage("1#000000", "s", "offer.eml", passage, 1)], Sample.None, Sample.None);
        Assert.Contains("\n[hidden: It was four.] It is nine.\n", TextOf(prompt), StringComparison.Ordinal);
    }

    [Fact]
    public void Long_list_of_files_is_counted_and_shortened()
    {
        var text = TextOf(new Prompt("Which?", [], [.. Enumerable.Range(0, 900).Select(i => new DocumentId("s", $"{i}.md"))], 4_096));
        Assert.StartsWith("Files (900, newest first): 0.md, 1.md,", text, StringComparison.Ordinal);
        Assert.EndsWith("…\nQuestion: Which?", text, StringComparison.Ordinal);
    }

    private static string TextOf(Prompt prompt) => prompt
        .AttachTo(new Answer(true, 1, [], null, null, default) { Context = new("", false, new("", [], [])) }, "").Context!.Prompt[^1].Text;
}
