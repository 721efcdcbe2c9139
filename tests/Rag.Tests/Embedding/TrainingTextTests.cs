using System.IO.Compression;
using MiniMilvus.Rag.Training;

namespace MiniMilvus.Rag.Tests.Embedding;

public sealed class TrainingTextTests
{
    [Fact]
    public void Archive_is_read_like_its_folder()
    {
        var folder = new TemporaryFolder();
        var (texts, archive) = (Path.Combine(folder.Path, "texts"), Path.Combine(folder.Path, "texts.zip"));
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(texts, "de")).FullName, "a.txt"), "@ Tür\nSie ist grün.\n");
        ZipFile.CreateFromDirectory(texts, archive);
        Assert.All([texts, archive], path => Assert.Equal(
            new TrainingSentence("Sie ist grün.", "Tür", ""), TrainingText.ReadAll(path).Single().Sentences.Single()));
        folder.Delete();
    }

    [Fact]
    public void Questions_belong_to_the_sentence_above_them()
    {
        var texts = TrainingText.Read(
        [
            "@ Guide", "First sentence.", "Second sentence.", "? what is second", "## Lights",
            "Colour: red; Meaning: full", "? Why is it red?", "",
            "@ Other", "Third sentence.",
        ]).ToList();

        Assert.Equal(2, texts.Count);
        Assert.Equal(["First sentence.", "Second sentence.", "Colour: red; Meaning: full"], texts[0].Sentences.Select(s => s.Text));
        Assert.Equal(["Guide", "Guide", "Guide. Lights"], texts[0].Sentences.Select(s => s.Heading));
        Assert.Equal(["", "First sentence.", ""], texts[0].Sentences.Select(s => s.Before));
        Assert.Equal(["what is second", "Why is it red?"], texts[0].Questions.Select(q => q.Text));
        Assert.Equal([texts[0].Sentences[1], texts[0].Sentences[2]], texts[0].Questions.Select(q => q.Answer));
        Assert.Empty(texts[1].Questions);
    }
}
