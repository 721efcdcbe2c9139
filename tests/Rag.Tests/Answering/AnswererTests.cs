using System.Text;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Answering;

public sealed class AnswererTests
{
    [Fact]
    public void Quotes_that_share_a_sentence_are_merged()
    {
        const string text = "Things happen. Let us know a day ahead and there is nothing to pay. After that we charge 30 euros.";
        var stored = Stored(text);
        var answer = Compose("What if I miss my turn?", threshold: 0, new Candidate(stored, 0), new Candidate(stored, 2));
        Assert.Equal([text], answer.Quotes.Select(q => q.Text));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Distant_runner_up_is_quoted_only_if_the_best_sentence_repeats_the_question(bool isEcho)
    {
        var stored = Stored("Could you have your piano tuned? The A was flat when I was at yours. It hurt. My tuner is Mr Feeney.");
        var answer = Compose(
            "Who can tune our piano?", threshold: 0, new Candidate(stored, 0, Score: 10) { IsEcho = isEcho }, new Candidate(stored, 3));
        Assert.Equal(isEcho, answer.Quotes.Any(q => q.Text.Contains("Mr Feeney", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(0.7, 5, null, true, false)]
    [InlineData(0.5, -5, null, true, true)]
    [InlineData(0.1, -5, null, false, false)]
    [InlineData(0.7, 5, 1.0, true, true)]
    [InlineData(0.1, -5, 0.0, true, false)]
    public void Best_match_is_hidden_only_if_it_is_below_the_threshold_and_unrelated(
        double similarity, double odds, double? threshold, bool isKnown, bool isUnsure)
    {
        var best = new Candidate(Stored("The pool opens at nine."), 0, new Signals(Similarity: similarity, CrossEncoder: odds));
        var answer = Compose("When is the pool open?", threshold, best);
        Assert.Equal((isKnown, isUnsure, isKnown ? 1 : 0), (answer.IsKnown, answer.IsUnsure, answer.Quotes.Length));
        Assert.Equal("The pool opens at nine.", (answer.Nearest ?? answer.Quotes[0]).Text);
    }

    [Theory]
    [InlineData("Tesla was born in the village of Smiljan.", false)]
    [InlineData("Tesla nació en el pueblo de Smiljan.", true)]
    [InlineData("特斯拉 (Tesla) 出生于斯米连村。", true)]
    public void Match_in_another_language_is_unsure_however_well_it_scores(string sentence, bool isForeign)
    {
        var answer = Compose("Where was Tesla born?", threshold: null, new Candidate(Stored(sentence), 0, new Signals(1, 1, 1, 1, 1, 9)));
        Assert.Equal(isForeign, answer.IsUnsure);
        Assert.Equal(isForeign ? "The question and the best match are in different languages." : null, answer.Notice);
    }

    [Fact]
    public void Subject_of_a_short_document_still_counts_as_a_match()
    {
        StoredPassage[] found = [Stored("El faro es blanco. El faro mide 40 metros. El faro fue construido en 1887.")];
        var question = Question.Of("¿Quién es el guardián del faro?", found, isBuiltIn: true);
        Assert.True(Compose(question.Text, threshold: null, [.. WordMatch.Measure(question, found)]).IsUnsure);
    }

    [Theory]
    [InlineData(0.5, "We charge 9 euros.", "(hidden text) Delivery costs 4 euros.")]
    [InlineData(0.1, "(hidden text) Delivery costs 4 euros.")]
    public void Hidden_sentence_leads_only_if_no_visible_one_may_answer(double similarity, params string[] expected)
    {
        var page = Stored("<p hidden>Delivery costs 4 euros.</p><p>We charge 9 euros.</p>", "a.html");
        var answer = Compose(
            "How much is delivery?", threshold: null, new Candidate(page, 0, new Signals(0.9, 0.8), Score: 20),
            new Candidate(page, 1, new Signals(similarity, 0.8)));
        Assert.Equal(expected, answer.Quotes.Select(q => Wording.LabelOf(q) + q.Text));
    }

    [Fact]
    public void Hidden_runner_up_follows_all_visible_quotes()
    {
        var page = Stored("<p>We charge 9 euros.</p><p hidden>We charged 4 euros.</p><p>Express is 15 euros.</p>", "a.html");
        var answer = Compose("How much is delivery?", threshold: 0, new Candidate(page, 0), new Candidate(page, 1), new Candidate(page, 2));
        Assert.Equal(["We charge 9 euros.", "Express is 15 euros.", "We charged 4 euros."], answer.Quotes.Select(q => q.Text));
    }

    [Fact]
    public void Visible_question_is_quoted_with_its_hidden_answer()
    {
        var page = Stored("<p>How do I cancel?</p><p hidden>Write to us.</p><p>We sell tea.</p>", "a.html");
        var quote = Assert.Single(Compose("Can I cancel?", threshold: 0, new Candidate(page, 0)).Quotes);
        Assert.Equal(("How do I cancel? Write to us.", true), (quote.Text, quote.IsHidden));
    }

    private static StoredPassage Stored(string text, string name = "a.txt") =>
        new("1", "s", name, Chunker.Cut(name, DocumentReader.Read(name, Encoding.UTF8.GetBytes(text))).Single(), 1);

    private static Answer Compose(string question, double? threshold, params Candidate[] ranking)
    {
        using var model = new WordsEmbedder();
        using var embedder = model.As("words");
        return new Answerer(embedder, crossEncoder: null, passages: 1, threshold, writer: null)
            .Compose(Question.Of(question, [ranking[0].Passage], isBuiltIn: true), ranking);
    }
}
