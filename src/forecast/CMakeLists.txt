brigade_room(forecast
  SOURCES model_selector.cc models.cc model_backtest.cc
  HOT periodic.cc
  DEPS brigade_base)
