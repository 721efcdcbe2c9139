namespace MiniMilvus.Experiments;

/// <summary>Collects what a run produces. Thread-safe, except for <see cref="Samples"/> and <see cref="Targets"/>.</summary>
internal sealed class RunLog
{
    private const int ViolationsMax = 100;
    private readonly Lock _lock = new();
    private readonly List<string> _violations = [];
    private readonly List<string> _failures = [];
    private readonly OrderedDictionary<string, string> _notes = [];
    private readonly Dictionary<string, SortedSet<string>> _changed = [];
    private readonly HashSet<(string Experiment, string Setup)> _unstable = [];

    public List<Sample> Samples { get; } = [];

    public Dictionary<string, string> Targets { get; } = [];

    public void Violation(string text)
    {
        lock (_lock)
        {
            if (_violations.Count < ViolationsMax)
            {
                _violations.Add(text);
            }
        }
    }

    public void Failure(string text)
    {
        lock (_lock)
        {
            _failures.Add(text);
        }
    }

    public void Note(string subject, string text)
    {
        lock (_lock)
        {
            _notes.TryAdd(subject, text);
        }
    }

    public void Changed(Experiment experiment, IReadOnlyDictionary<string, string> settings)
    {
        lock (_lock)
        {
            _changed.TryAdd(experiment.Name, new(StringComparer.Ordinal));
            _changed[experiment.Name].UnionWith(settings.Select(s => $"{s.Key}={s.Value}"));
        }
    }

    public void Unstable(Experiment experiment, Setup setup)
    {
        lock (_lock)
        {
            _unstable.Add((experiment.Name, setup.Label));
            _notes["warm-up"] = $"not stable within its time limit in {string.Join(", ", _unstable.Select(u => u.Experiment).Distinct())}, "
                + "so those results may include startup costs; raise --warm-up";
        }
    }

    public RunRecord Complete(RunRecord record)
    {
        lock (_lock)
        {
            return record with
            {
                Violations = [.. _violations],
                Failures = [.. _failures],
                Targets = Targets,
                Notes = [.. _notes.Select(note => $"{note.Key}: {note.Value}")],
                UnstableSetups = _unstable.GroupBy(u => u.Experiment, u => u.Setup).ToDictionary(g => g.Key, g => g.ToArray()),
                ExperimentSettings = _changed.Where(c => c.Value.Count > 0).ToDictionary(c => c.Key, c => c.Value.ToArray()),
            };
        }
    }
}
