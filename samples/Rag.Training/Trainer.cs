using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Rag.Embedding;
using TorchSharp;
using static TorchSharp.torch;

namespace MiniMilvus.Rag.Training;

/// <summary>
/// Teaches the model to pick the right one of a question's sentences, and "none of them" when the right one is taken away. So nothing in a
/// question tells which it will be: the model has to read the sentences. The others are a few of its hard ones, each of them more often the
/// nearer it is.
/// </summary>
/// <param name="seed">Of the order in which questions and sentences are shown.</param>
internal sealed class Trainer(Transformer model, TextWriter output, int seed)
{
    private const int SentencesShown = 4;
    private const int QuestionsAStep = 16;

    /// <summary>A few at a time: what they leave behind for the way back then stays in the processor's cache.</summary>
    private const int QuestionsTogether = 2;

    private const int WarmUpSteps = 20;
    private const int StepsBetweenLines = 20;
    private const int StepsBetweenSaves = 100;
    private const double Rate = 6e-4;
    private const double RateMin = 0.02;
    private const double Decay = 0.01;
    private const double Memory = 0.98;
    private const float Never = -10_000;

    private readonly Random _random = new(seed);

    /// <param name="questions">Each is shown once at most.</param>
    /// <param name="limit">When it ends, if it has not shown all of them.</param>
    /// <param name="save">Called now and then, and at the end.</param>
    public void Run(IReadOnlyCollection<TrainingQuestion> questions, TimeSpan limit, Action save)
    {
        var steps = questions.Count / QuestionsAStep;
        using var optimizer = optim.AdamW(model.Learned, Rate, weight_decay: Decay);
        var (step, mean, weight) = (0, 0.0, 0.0);
        var clock = Stopwatch.StartNew();
        foreach (var batch in Batches(questions).TakeWhile(_ => clock.Elapsed < limit))
        {
            // The rate falls to its least by the end, whichever comes first.
            var done = Math.Max((double)step / steps, clock.Elapsed / limit);
            using var scope = NewDisposeScope();
            foreach (var group in optimizer.ParamGroups)
            {
                group.LearningRate = Rate * Math.Min((step + 1.0) / WarmUpSteps, Math.Max(RateMin, 1 - done));
            }
            optimizer.zero_grad();
            var error = batch.Chunk(QuestionsTogether).AsParallel().WithDegreeOfParallelism(Environment.ProcessorCount).Sum(Learn);
            nn.utils.clip_grad_norm_(model.Learned, 1);
            optimizer.step();
            (mean, weight) = ((Memory * mean) + ((1 - Memory) * error), (Memory * weight) + 1 - Memory);
            if (++step % StepsBetweenLines == 0)
            {
                output.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"step {step:N0} of {steps:N0}, error {mean / weight:F3}, {clock.Elapsed:hh\\:mm\\:ss}"));
            }
            if (step % StepsBetweenSaves == 0)
            {
                save();
            }
        }
        save();
    }

    /// <returns>The error's share in that of the step.</returns>
    private double Learn(ShownSentence[][] questions)
    {
        using var scope = NewDisposeScope();
        set_num_threads(1);
        var scores = model.Score([.. questions.SelectMany(q => q).Select(s => s.Pair)]).reshape(questions.Length, SentencesShown);
        // "None of them" is the first choice, and always scores 0. The right one is the second.
        var choices = cat([zeros(questions.Length, 1), scores], 1);
        var takenAway = tensor(questions.SelectMany(q => q.Select(s => s.TellsAnswer ? Never : 0f).Prepend(0)).ToArray());
        var error = (nn.functional.cross_entropy(choices, ones(questions.Length, int64))
            + nn.functional.cross_entropy(choices + takenAway.reshape(questions.Length, -1), zeros(questions.Length, int64)))
            * ((double)questions.Length / QuestionsAStep / 2);
        error.backward();
        return error.item<float>();
    }

    /// <summary>Questions of like length run together.</summary>
    private IEnumerable<ShownSentence[][]> Batches(IEnumerable<TrainingQuestion> questions) => questions
        .Where(q => q.Wrong.Count >= SentencesShown).OrderBy(_ => _random.Next()).Chunk(QuestionsAStep * 16)
        .SelectMany(part => part.Select(Show).OrderBy(q => q.Max(s => s.Pair.Tokens.Length)).Chunk(QuestionsAStep)
            .Where(b => b.Length == QuestionsAStep).OrderBy(_ => _random.Next()));

    /// <summary>The right one first.</summary>
    private ShownSentence[] Show(TrainingQuestion question) =>
    [
        question.Right,
        .. question.Swapped,
        .. question.Wrong.Select((sentence, rank) => (Sentence: sentence, Turn: _random.NextDouble() * (rank + 1)))
            .OrderBy(w => w.Turn).Select(w => w.Sentence).Take(SentencesShown - 1 - question.Swapped.Count),
    ];
}
