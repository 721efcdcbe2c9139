using System.Globalization;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Training;
using TorchSharp;

var minutes = double.PositiveInfinity;
if (args.Length is not (>= 2 and <= 4) || !Path.Exists(args[0]) || (args.Length > 2 && !File.Exists(args[2]))
    || (args.Length > 3 && !double.TryParse(args[3], CultureInfo.InvariantCulture, out minutes)))
{
    Console.Error.WriteLine(
        "Expected arguments: TEXTS_ZIP_OR_FOLDER OUTPUT_FILE [FILE_TO_RESUME_FROM [MINUTES]]. See samples/Rag.Training/README.md.");
    return 2;
}
var limit = double.IsFinite(minutes) ? TimeSpan.FromMinutes(minutes) : TimeSpan.MaxValue;
torch.random.manual_seed(1);
var weights = new ModelWeights(SentenceModel.Onnx);
var earlier = args.Length > 2 ? Read(args[2]) : [];
var changes = earlier.Where(c => c.Name is not (CrossEncoder.Head or CrossEncoder.Kinds)).ToList();
changes.ForEach(c => c.AddTo(weights.Of(c.Name)));
var head = earlier.FirstOrDefault(c => c.Name == CrossEncoder.Head)?.Right;
using var transformer = new Transformer(weights, head, earlier.FirstOrDefault(c => c.Name == CrossEncoder.Kinds)?.Right);
// A resumed run shuffles the questions differently.
var seed = head is null ? 1 : BitConverter.SingleToInt32Bits(head[0]);
var texts = TrainingText.ReadAll(args[0]);
using var embedder = Embedder.BuiltIn(Environment.ProcessorCount);
var questions = await new HardSentences(embedder, SentenceModel.Tokenizer(), seed).ChooseAsync(texts, CancellationToken.None);
Console.WriteLine($"{texts.Count} texts, {questions.Count} questions, {questions.Count(q => q.Swapped.Count > 0)} with a word swapped");
new Trainer(transformer, Console.Out, seed).Run(questions, limit, Save);
return 0;

static IReadOnlyCollection<ModelChange> Read(string path)
{
    using var file = File.OpenRead(path);
    return ModelChange.Read(file);
}

void Save()
{
    using var file = File.Create(args[1]);
    ModelChange.Write(file, ChangeMerge.Merge(changes.Concat(transformer.Changes())));
}
