using System.Collections.Immutable;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Embedding;

public sealed class CrossEncoderTests
{
    [Fact]
    public void The_sentence_that_answers_scores_higher_than_one_about_the_same_thing()
    {
        using var model = CrossEncoder.Load(cores: 2);
        var passage = Passage(
            "The workshop is open on Saturdays from ten to four.", "A day in the workshop costs 12 euros.",
            "Bring your own gloves to the workshop.");
        (Passage, int)[] sentences = [(passage, 0), (passage, 1), (passage, 2)];
        Assert.Equal(0, Best(model.Score("when can i come in", sentences)));
        Assert.Equal(1, Best(model.Score("How much do I pay for using it?", sentences)));
        Assert.Equal(2, Best(model.Score("Do I need to take anything with me?", sentences)));
        Assert.Empty(model.Score("Anything?", []));
    }

    [Fact]
    public void Sentence_scores_the_same_in_any_company()
    {
        using var model = CrossEncoder.Load(cores: 2);
        var passage = Passage(
            "Dogs are welcome.",
            "The restaurant at the lower end of the valley closes every year from the first of November until Easter Sunday.");
        const string question = "May I bring my dog?";
        Assert.Equal(model.Score(question, [(passage, 0)])[0], model.Score(question, [(passage, 0), (passage, 1)])[0], 3);
    }

    [Fact]
    public void Pieces_that_question_and_sentence_share_are_of_kinds_of_their_own() =>
        Assert.Equal([0, 2, 0, 1, 3, 3], new SentencePair([10, 11, 12, 13, 11, 11], SentenceStart: 3).Kinds());

    [Theory]
    [InlineData("How wide is the kitchen window?", "The kitchen window is 212 cm wide.", "The bedroom window is 212 cm wide.")]
    [InlineData("When is the boiler serviced?", "The boiler is serviced every October.", "The lift is serviced every October.")]
    public void The_same_fact_of_another_thing_scores_below_no_answer_and_far_below_the_answer(
        string question, string answer, string nearMiss)
    {
        using var model = CrossEncoder.Load(cores: 2);
        var scores = model.Score(question, [(Passage(answer), 0), (Passage(nearMiss), 0)]);
        Assert.True(scores[1] < Math.Min(0, scores[0] - 3), $"the answer scores {scores[0]}, the near miss {scores[1]}");
    }

    private static int Best(float[] scores) => Array.IndexOf(scores, scores.Max());

    private static Passage Passage(params string[] sentences)
    {
        var units = ImmutableArray.CreateBuilder<Unit>();
        foreach (var sentence in sentences)
        {
            units.Add(new Unit(units.Sum(u => u.Length + 1), sentence.Length, TextBlockKind.Paragraph, null, 1));
        }
        return new Passage(0, "notes", 0, string.Join(' ', sentences), units.ToImmutable(), []);
    }
}
