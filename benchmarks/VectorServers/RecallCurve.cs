namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>The speed of one server, in order of increasing ef.</summary>
internal sealed record RecallCurve(string Server, IReadOnlyList<CurvePoint> Points)
{
    /// <summary>
    /// Interpolates between the two points around a recall, linearly in the logarithms of the rate and of the share of missed neighbors.
    /// It never extrapolates: if the smallest ef already exceeds the recall, its rate counts.
    /// </summary>
    /// <returns>Null if no point reaches the recall.</returns>
    public double? At(double recall, Func<CurvePoint, double> rate)
    {
        var index = Points.TakeWhile(point => point.Recall < recall).Count();
        if (index == 0 || index == Points.Count)
        {
            return index == Points.Count ? null : rate(Points[0]);
        }

        var (low, high) = (Points[index - 1], Points[index]);
        var share = (Missed(recall) - Missed(low.Recall)) / (Missed(high.Recall) - Missed(low.Recall));
        return rate(low) * Math.Pow(rate(high) / rate(low), share);

        static double Missed(double found) => Math.Log(Math.Max(1 - found, 1e-4));
    }
}

/// <param name="PerCpuSecond">Searches per second of the server's CPU time, with one client.</param>
/// <param name="PerSecond">Searches per second with all clients.</param>
internal sealed record CurvePoint(int Ef, double Recall, double PerCpuSecond, double PerSecond);
