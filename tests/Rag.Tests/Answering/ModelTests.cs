using System.Numerics.Tensors;
using System.Text;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests.Answering;

/// <summary>The built-in models, the ranking and the confidence together, on a few small documents and without a database.</summary>
public sealed class ModelTests(ModelTests.Shelf shelf) : IClassFixture<ModelTests.Shelf>
{
    [Theory]
    [InlineData("How long do I have to hold the knob?", "Hold the knob down for ten seconds")]
    [InlineData("the light blinks twice, what now?", "Light: blinks twice; Meaning: tilted")]
    [InlineData("What does a bath towel cost?", "Artikel: Badetuch; Preis in €: 14,50")]
    [InlineData("Wann wird der Sperrmüll abgeholt?", "Sperrmüll holen wir am 4. Juni ab.")]
    [InlineData("When is bulky waste collected?", "Sperrmüll holen wir am 4. Juni ab.")]
    [InlineData("When is the boiler serviced?", "The boiler is serviced every October.")]
    [InlineData("How long does the apple cake bake?", "bakes for fifty minutes")]
    [InlineData("How do I make the apple cake?", "Peel four apples")]
    [InlineData("apple cake recipe", "Peel four apples")]
    [InlineData("whats the pasword for the wifi", "Das WLAN-Passwort lautet Seestern77.")]
    public async Task The_sentence_that_answers_is_quoted(string question, string expected)
    {
        var answer = await shelf.AskAsync(question);
        Assert.True(answer.IsKnown, $"{answer.Confidence}: {answer.Nearest?.Text}");
        Assert.Contains(expected, answer.Quotes[0].Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("When is the boiler serviced?", "The boiler is serviced every October.", null)]
    [InlineData("¿Cuándo construyeron los faros de la isla?", "El faro de la isla fue construido en 1887", "Spanish")]
    [InlineData("图书馆每天几点开门?", "市立图书馆每天上午九点开门，晚上八点关门，节假日照常开放。", "Chinese")]
    public async Task Clear_match_is_confident_and_ranking_by_words_is_announced(string question, string expected, string? language)
    {
        var answer = await shelf.AskAsync(question);
        Assert.True(answer is { IsKnown: true, IsUnsure: false }, $"{answer.Confidence}");
        Assert.StartsWith(expected, answer.Quotes[0].Text, StringComparison.Ordinal);
        Assert.Equal(language is null ? null : $"Ranked by words: the model does not know {language}.", answer.Notice);
    }

    [Theory]
    [InlineData("Who won the football world cup in 2014?")]
    [InlineData("Wer hat die Relativitätstheorie entdeckt?")]
    [InlineData("¿Quién ganó el mundial de fútbol en el año 2014?")]
    [InlineData("谁发明了蒸汽机?")]
    public async Task Unrelated_question_gets_no_quote(string question)
    {
        var answer = await shelf.AskAsync(question);
        Assert.False(answer.IsKnown, answer.Quotes.FirstOrDefault()?.Text);
        Assert.Empty(answer.Quotes);
        Assert.NotNull(answer.Nearest);
    }

    [Theory]
    [InlineData("Who repairs the heater?")]
    [InlineData("When is the lift serviced?")]
    [InlineData("Wie viele Zimmer hat das Gästehaus Möwe?")]
    public async Task Missing_fact_about_a_known_subject_gets_an_unsure_quote(string question)
    {
        var answer = await shelf.AskAsync(question);
        Assert.True(answer.IsUnsure, $"{answer.Confidence}: {answer.Quotes.FirstOrDefault()?.Text}");
        Assert.NotEmpty(answer.Quotes);
    }

    [Fact]
    public async Task A_sentence_that_refers_back_comes_with_the_one_before_it()
    {
        var quote = (await shelf.AskAsync("How much does the wooden bench cost?")).Quotes[0];
        Assert.StartsWith("We sell a wooden bench. It costs 340 euros.", quote.Text, StringComparison.Ordinal);
        Assert.Equal("line 3", quote.Place);
    }

    public sealed class Shelf : IAsyncLifetime
    {
        private static readonly (string Name, string Text)[] Documents =
        [
            ("heater.md", "# Heater\n\nHold the knob down for ten seconds, then press the red button.\n\n"
                + "|Light|Meaning|\n|-|-|\n|blinks once|no gas|\n|blinks twice|tilted|\n"),
            ("preise.csv", "Artikel;Preis in €\nHandtuch;7,90\nBadetuch;14,50\n"),
            ("abfall.txt", "Abfallkalender\n\nSperrmüll holen wir am 4. Juni ab.\nDie graue Tonne wird donnerstags geleert.\n"),
            ("gast.txt", "Gästehaus Möwe\n\nDas WLAN-Passwort lautet Seestern77.\nHunde kosten 8 € pro Nacht.\n"),
            ("garden.txt", "Garden shop\n\nWe sell a wooden bench. It costs 340 euros. Delivery is free within the town.\n"),
            ("house.txt", "The boiler is serviced every October.\n"),
            ("cake.txt", "Recipe: Apple cake\nPeel four apples and cut them into slices. The cake bakes for fifty minutes.\n"),
            ("faro.txt", "El faro de la isla fue construido en 1887 por los vecinos del puerto viejo. El puente mide 412 metros.\n"),
            ("library.txt", "市立图书馆每天上午九点开门，晚上八点关门，节假日照常开放。借书需要身份证。\n"),
        ];

        private readonly Embedder _embedder = Embedder.BuiltIn(cores: 2);
        private readonly CrossEncoder _crossEncoder = CrossEncoder.Load(cores: 2);
        private List<(EmbeddedPassage Passage, StoredPassage Stored)> _passages = [];
        private Ranker? _ranker;

        public async ValueTask InitializeAsync()
        {
            var cut = Documents
                .SelectMany(d => Chunker.Cut(d.Name, DocumentReader.Read(d.Name, Encoding.UTF8.GetBytes(d.Text)))
                    .Select(p => (d.Name, Passage: p)))
                .ToList();
            var embedded = await new PassageEmbedder(_embedder).EmbedAsync([.. cut.Select(c => c.Passage)], default);
            _passages = [.. embedded.Zip(cut, (e, c) => (e, new StoredPassage(
                $"{c.Name}{c.Passage.Ordinal}", "shelf", c.Name, c.Passage, 0)))];
        }

        internal async Task<Answer> AskAsync(string question)
        {
            var vector = await _embedder.EmbedAsync(question, default);
            var found = _passages.Select(p => p.Stored with { Score = TensorPrimitives.Dot(vector.Span, p.Passage.Vector.Span) }).ToList();
            var asked = Question.Of(question, found.OrderByDescending(p => p.Score), isBuiltIn: true);
            var ranking = await (_ranker ??= new(_embedder, _crossEncoder)).RankAsync(asked, vector, found, default);
            return new Answerer(_embedder, _crossEncoder, 50, threshold: null, writer: null).Compose(asked, ranking);
        }

        public ValueTask DisposeAsync()
        {
            _crossEncoder.Dispose();
            _embedder.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
