namespace MiniMilvus.Index.Distances;

/// <summary>A metric as a type parameter, so that the JIT specializes each loop without virtual calls.</summary>
internal interface IMetric
{
    /// <summary>True if the inner product with a row must be multiplied by its inverse norm.</summary>
    static abstract bool UsesNorms { get; }

    /// <summary>True if the kernels sum squared differences, false if they sum products.</summary>
    static abstract bool IsL2 { get; }
}

internal readonly struct L2Metric : IMetric
{
    public static bool UsesNorms => false;

    public static bool IsL2 => true;
}

internal readonly struct InnerProductMetric : IMetric
{
    public static bool UsesNorms => false;

    public static bool IsL2 => false;
}

internal readonly struct CosineMetric : IMetric
{
    public static bool UsesNorms => true;

    public static bool IsL2 => false;
}
