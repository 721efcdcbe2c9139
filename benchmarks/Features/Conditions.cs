namespace MiniMilvus.Benchmarks.Features;

/// <summary>The filters of <see cref="FeatureTable"/>.</summary>
internal static class Conditions
{
    public static Condition OneSource { get; } = Condition.Of("source == 's1'", d => d.Source == "s1");

    public static Condition UpperKeys { get; } = new("key > '8'", d => string.CompareOrdinal(d.Key, "8") > 0);

    public static Condition PointsInBox { get; } = new($"st_within(point, '{Collections.Square(1, 44, 0.5)}')", d => IsInBox(d, 0));

    public static Condition AreasInBox { get; } =
        new($"st_intersects(area, '{Collections.Square(1, 44, 0.5)}')", d => IsInBox(d, Document.AreaSide));

    public static Condition PointsNearby { get; } = new("st_dwithin(point, 'POINT (1 44)', 30000)", d => Meters(d, 1, 44) <= 30_000);

    public static Condition After(long time) => Condition.Of($"time > {time}", d => d.Time > time);

    public static Condition IdRange(long first, long end) =>
        Condition.Of($"id >= {first} and id < {end}", d => d.Id >= first && d.Id < end);

    public static Condition NotKeys(HashSet<long> keys) => Condition.Of($"id not in {Condition.List(keys)}", d => !keys.Contains(d.Id));

    /// <summary>In a small collection, some of them have no row.</summary>
    public static HashSet<long> ManyKeys(Workload workload, int request) =>
        workload.Numbers(10_000, Math.Max(workload.Rows, 20_000), request);

    public static Condition OneTenant(string tenant) => new($"tenant == '{tenant}'", d => d.Tenant == tenant);

    public static Condition AnyTag(params List<string> tags) =>
        Condition.Of($"array_contains_any(tags, {Condition.List(tags)})", d => d.Tags.Any(tag => tags.Contains(tag)));

    public static Condition OneFile(Document chunk) => Condition.Of($"meta['path'] == '{chunk.Path}'", d => d.Path == chunk.Path);

    public static Condition Neighbors(Document chunk) =>
        Condition.Of($"file == {chunk.File} and 4 <= meta['page'] <= 6", d => d.File == chunk.File && d.Page >= 4 && d.Page <= 6);

    public static Condition Files(Document[] chunks)
    {
        var files = chunks.Select(d => d.File).ToHashSet();
        return Condition.Of($"file in {Condition.List(files)}", d => files.Contains(d.File));
    }

    public static Condition Paths(Document[] chunks)
    {
        var paths = chunks.Select(d => d.Path).ToHashSet();
        return Condition.Of($"meta['path'] in {Condition.List(paths)}", d => paths.Contains(d.Path));
    }

    public static Condition PathsJoinedByOr(Document[] chunks) =>
        new(string.Join(" or ", chunks.Select(d => $"meta['path'] == '{d.Path}'")), Paths(chunks).Holds);

    public static Condition KeyList(Document[] rows)
    {
        var keys = rows.Select(d => d.Key).ToHashSet();
        return new Condition($"key in {Condition.List(keys)}", d => keys.Contains(d.Key));
    }

    public static Condition KeyPrefix(string prefix) =>
        new($"key like '{prefix}%'", d => d.Key.StartsWith(prefix, StringComparison.Ordinal));

    public static Condition PathLike(string part) => Condition.Of($"path like '%{part}%'", d => d.Path.Contains(part));

    public static Condition TitleLike(string part) => Condition.Of($"title like '%{part}%'", d => d.Title.Contains(part));

    /// <param name="field">Has the document's text.</param>
    public static Condition RareSubstring(Workload workload, string field)
    {
        var word = workload.Corpus.Spell(workload.Corpus.RareWord);
        return Condition.Of($"{field} like '%{word}%'", d => d.Text.Contains(word));
    }

    /// <param name="word">Its rank by frequency.</param>
    public static Condition HasWord(Workload workload, int word) =>
        new($"text_match(text, '{workload.Corpus.Spell(word)}')", d => d.HasPhrase(word));

    /// <param name="words">Their ranks by frequency.</param>
    public static Condition Phrase(Workload workload, params int[] words) =>
        new($"phrase_match(text, '{workload.Corpus.Spell(words)}')", d => d.HasPhrase(words));

    /// <summary>Whether the square of the given side at the document's location touches the box of the filters.</summary>
    private static bool IsInBox(Document d, double side) =>
        d.Location is { Longitude: <= 1.5, Latitude: <= 44.5 } && d.Location.Longitude + side >= 1 && d.Location.Latitude + side >= 44;

    /// <summary>The haversine formula.</summary>
    private static double Meters(Document d, double longitude, double latitude)
    {
        const double EarthRadius = 6_371_000;
        var north = double.SinPi((d.Location.Latitude - latitude) / 360);
        var east = double.SinPi((d.Location.Longitude - longitude) / 360);
        var cosines = double.CosPi(latitude / 180) * double.CosPi(d.Location.Latitude / 180);
        return 2 * EarthRadius * Math.Asin(Math.Sqrt((north * north) + (cosines * east * east)));
    }
}
